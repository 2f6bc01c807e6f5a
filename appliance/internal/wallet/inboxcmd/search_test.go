package inboxcmd

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestASearchFindsWholeTextsNamesAndFileNames(t *testing.T) {
	o := newOwner(t)
	o.get(o.meet("Ben").key, "lunch isn’t at NOON")
	o.get(anonymous, "", withBody(`{"content":"form","name":"Zoë"}`), withFile("Mietvertrag u\u0308.pdf", "x"))
	for range 2 {
		o.get(anonymous, "long "+strings.Repeat("la ", maxWordBytes)+"quince")
	}
	for search, rows := range map[string]string{
		"noon isn't": "lunch*", "ben": "lunch*", "ZOË": "form*", "ü.pdf": "form*", "quince": "long* long*", "quince noon": "",
	} {
		want(t, search, o.list(search), rows)
	}
}

func TestASearchIgnoresOnlyTheMarksThatWritersLeaveOut(t *testing.T) {
	for _, tt := range []struct {
		text, search string
		matches      bool
	}{
		{"Café in Việt Nam", "cafe viet", true},
		{"cafe", "CAFE\u0301", true},
		{"Straße GROẞ", "strasse gross", true},
		{"Strasse", "straße", true},
		{"Łódź, Tromsø, İzmir", "lodz tromso izmir", true},
		{"Οδυσσέας", "ΟΔΥΣΣΕΑΣ", true},
		{"ёлка", "елка", true},
		{"שָׁלוֹם", "שלום", true},
		{"مَرْحَبًا", "مرحبا", true},
		{"Miet\u00advertrag", "mietvertrag", true},
		{"ᾠδή", "ωδη", true},
		{"Ｒｏｏｍ １２", "room 12", true},
		{"invoice", "ＩＮＶＯＩＣＥ，", true},
		{"ｶﾞｲﾄﾞ", "ガイド", true},
		{"ｶﾞｲﾄﾞ", "カイト", false},
		{"\ufb01nal 𝐍𝐎𝐓𝐄 №5", "final note no5", true},
		{"don´t", "don’t", true},
		{"\ufeb3\ufefc\ufee1", "سـلام", true},
		{"\u06cc\u06a9 \u0645\u0648\u0633\u06cc", "\u064a\u0643 \u0645\u0648\u0633\u0649", true},
		{"۰۱۲۳۴۵۶۷۸۹", "0123456789 ٠١٢٣٤٥٦٧٨٩", true},
		{"कुल", "कल", false},
		{"かぎ", "かき", false},
		{"かき\u3099", "かぎ", true},
		{"ป่า", "ปา", false},
		{"한", "하", false},
		{"a≠b", "a=b", false},
		{"roof and garden", `"garden, „roof“, « and »`, true},
		{"C and C++", "C#", false},
		{"in C#", `"c#",`, true},
		{"well :-(", ":-)", false},
		{"15", "1,5", false},
		{"no comma", ",", false},
	} {
		got := wordsOf(opening.Message{Text: &tt.text}, "").has(termsOf(tt.search), nil)
		want(t, tt.search+" finds "+tt.text, got, tt.matches)
	}
}

func TestASearchFindsTheOwnersMessagesToContacts(t *testing.T) {
	o := newOwner(t)
	o.get(o.meet("ben").key, "where is the key?")
	want(t, "before the answer", o.list("key"), "where*")
	text := "under the mat " + strings.Repeat("la ", maxWordBytes/3) + "is the key"
	o.send(draft{Contact: "ben", Text: text, Files: []draftFile{{"map.pdf", 0, 0}}})
	want(t, "search", o.list("key"), "under where*")
	want(t, "list", o.list(""), "where*")

	o.meet("ben") // the copy is for a former address now
	r := o.state("map.pdf ben").Rows[0]
	want(t, "row", fmt.Sprintln(r.Sender, r.Name, r.State, r.Files), "self ben sent 1\n")
	want(t, "it closes after the search", o.stateFor(listQuery{Open: r.ID}).OpenGone, false)
	want(t, "text", wallettest.Ask[ownMessage](t, o.page, "copy", r.ID).Text, text)
}

func TestASearchFindsAnswersToStrangers(t *testing.T) {
	first := newOwner(t)
	cleo := first.meet("cleo")
	id := first.get(cleo.key, "hello")
	must(t, os.Remove(first.flags.Contacts))
	first.flags.Private = true
	o := newOwner(t, func(f *receiving.FetchFlags) { *f = first.flags })
	want(t, "state", o.send(draft{ReplyTo: id, Text: "welcome"}), sent.Sent)
	want(t, "search", o.list("welcome"), "welcome")

	later := newOwner(t, func(f *receiving.FetchFlags) { *f = first.flags }) // it has only the saved words
	want(t, "a later search", later.list("welcome"), "welcome")
	want(t, "name", later.state("welcome").Rows[0].Name, "the stranger "+hashName(cleo.DID()))
}
