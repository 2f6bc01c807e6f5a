package inboxcmd

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

func TestEachCallNeedsTheSession(t *testing.T) {
	o := newOwner(t)
	for route := range new(server).routes() {
		name := strings.TrimPrefix(route, "POST /")
		res, _ := wallettest.Post(t, wallettest.Page{URL: o.page.URL}, name, none{})
		want(t, name, res.StatusCode, http.StatusUnauthorized)
	}
}

func TestAMessageIsShownWhileAReadHasTheLockAndStaysNewUntilItIsMarked(t *testing.T) {
	o := newOwner(t)
	first := o.get(anonymous, "first", withFile("a.txt", "secret"))
	o.get(anonymous, "second")
	must(t, o.mail.ShowNew(t.Context(), func(inbox.Entry) error {
		want(t, "text", o.open(first).Text, "first")
		return inbox.ErrLater
	}))
	want(t, "list", o.list(""), "second* first*")
	o.change("mark", first)
	want(t, "list", o.list(""), "second* first#1")
	want(t, "saved files", paths.IsTaken(filepath.Join(string(o.mail), "files")), false)

	must(t, o.mail.ShowNew(t.Context(), func(inbox.Entry) error { return nil }))
	want(t, "list after a read", o.list(""), "second#2 first#1")
}

func TestTheListOpensOnlyTheRowsThatItShows(t *testing.T) {
	o := newOwner(t)
	for range 5 {
		o.get(anonymous, "text")
	}
	for left := 1; left >= 0; left-- {
		s := wallettest.Ask[state](t, o.page, "state", listQuery{Count: 2})
		want(t, "rows, left, matches", [3]int{len(s.Rows), s.Left, s.Matches}, [3]int{2 - left, left, 5})
	}
}

func TestANameIsShortEscapedAndOnlyForSendersWithoutProof(t *testing.T) {
	o := newOwner(t)
	for name, shown := range map[string]string{
		`"Cleo"`: "Cleo", `{"first":"Cleo"}`: "", `7`: "", `"a\nb\u202e"`: `a b\u202e`, `"` + strings.Repeat("x", 999) + `"`: strings.Repeat("x", maxName) + "…",
	} {
		m := o.open(o.get(anonymous, "", withBody(`{"name":`+name+`,"content":"a\r\n\u001b"}`)))
		want(t, name, [3]string{string(m.Row.Sender), m.Row.Name, m.Text}, [3]string{"unproved", shown, "a\n\\x1b"})
	}
	want(t, "proved", o.open(o.get(o.meet("ben").key, "", withBody(`{"name":"bank","content":"hi"}`))).Row.Name, "ben")
	want(t, "search", o.list("bank"), "")
}

func TestTheBytesOfAFileDecideWhetherItIsAPicture(t *testing.T) {
	o := newOwner(t)
	for content, picture := range map[string]string{
		"\xff\xd8\xff": "image/jpeg", "\x89PNG\r\n\x1a\n": "image/png", "GIF89a": "image/gif", "RIFF1234WEBPVP8 ": "image/webp", "<svg/>": "", "BM1234": "", "": "",
	} {
		id := o.get(anonymous, "", withFile("../a b.png", content))
		res, body := wallettest.Post(t, o.page, "file", fileQuery{ID: id})
		want(t, "download", res.Header.Get("Content-Type")+string(body), "application/octet-stream"+content)
		f := o.open(id).Files[0]
		want(t, content, f, file{Name: "../a b.png", SaveAs: "a b.png", Bytes: int64(len(content)), Picture: picture, Unshown: f.Unshown})
		want(t, "it says why it is not shown", f.Unshown != "", picture == "")
	}
}

func TestAConversationHasAllUnreadMessagesAndNumbersThemOldestFirst(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	o.change("mark", o.get(ben.key, "old"))
	alarm := o.get(ben.key, "alarm")
	o.get(o.meet("cat").key, "other")
	o.get(anonymous, "forged", func(m *didcrypt.Message) { m.From = string(ben.DID()) })
	still, clear := o.get(ben.key, "still"), o.get(ben.key, "clear")
	want(t, "turns", o.turns(ben.DID(), 1), "clear* still* alarm* ? …")
	o.change("mark", clear, still, alarm)
	want(t, "list", o.list(""), "clear#4 still#3 forged* other* alarm#2 old#1")
	want(t, "turns", o.turns(ben.DID(), 1), "clear#4 …")
}

func TestOnlyEarlierMessagesAreMarkedAlongAndStayInTheConversation(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	read := o.get(ben.key, "read")
	o.change("mark", read)
	a, b, c := o.get(ben.key, "a"), o.get(ben.key, "b"), o.get(ben.key, "c")
	for open, earlier := range map[string][]string{"": nil, read: nil, a: nil, b: {a}, c: {a, b}} {
		want(t, "before "+open, fmt.Sprint(o.conversation(conversationQuery{With: ben.DID(), Count: 1, Open: open}).UnreadBefore), fmt.Sprint(earlier))
	}
	o.change("mark", a, b)
	want(t, "turns", len(o.conversation(conversationQuery{With: ben.DID(), Count: 1, BackTo: a}).Turns), 3)
	want(t, "the filter", describeRows(o.stateFor(listQuery{OnlyNew: true, Count: 9, Open: b})), "c* b#3")
	want(t, "the count during a search", o.state("read").Unread, 1)
}

func TestAFormerAddressKeepsItsWarningAndGetsNoReply(t *testing.T) {
	o := newOwner(t)
	old := o.meet("ben")
	before := o.get(old.key, "before")
	o.change("mark", before)
	want(t, "sender", o.state("").Rows[0].Sender, contact)
	ben := o.meet("ben")
	after := o.get(old.key, "after")
	o.change("mark", after)
	o.awaitNotice("former address of ben")
	rows := o.state("").Rows
	want(t, "senders", [2]sender{rows[0].Sender, rows[1].Sender}, [2]sender{former, earlier})
	want(t, "reply", o.send(draft{ReplyTo: before, Text: "hi"}), sent.NotSent)
	want(t, "turns", o.turns(ben.DID(), 9), "after#2 before#1")
}

func TestBothAddressesOfAContactLeadToOneConversation(t *testing.T) {
	o := newOwner(t)
	old := o.meet("ben")
	o.change("mark", o.get(old.key, "before"))
	ben := o.meet("ben")
	o.get(ben.key, "after")
	want(t, "turns of the former address", o.turns(old.DID(), 9), "after* before#1")
	want(t, "turns of the present address", o.turns(ben.DID(), 9), "after* before#1")
}

func TestChoosingAMessageLooksItsSenderUpAgain(t *testing.T) {
	const id = "did:cid:bagaaieradidcs4hohalzexldr5mdmbmt553tqq3ifqd56mvhifppvyfdc32q"
	key := didcrypt.Secret{KeyID: id + "#k", Key: wallettest.NewAddress(t, "https://unused.example").AgreementKey()}
	var isUp atomic.Bool
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !isUp.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		fmt.Fprintf(w, `{"didDocument":{"id":%q,"keyAgreement":[{"id":"#k","type":"JsonWebKey2020","publicKeyJwk":{"kty":"OKP","crv":"X25519","x":%q}}]}}`,
			id, base64.RawURLEncoding.EncodeToString(key.Key.PublicKey().Bytes()))
	}))
	defer node.Close()
	o := newOwner(t, func(f *receiving.FetchFlags) { f.Gatekeeper = node.URL })
	junk, alarm, clear := o.save("junk"), o.get(key, "alarm"), o.get(key, "clear")
	wallettest.WantSaid(t, o.open(clear).Error, `"holdmail read" opens`)
	o.change("mark", junk, clear)
	want(t, "list", o.list(""), "unopened* unopened* unopened#1")

	isUp.Store(true)
	want(t, "text", o.open(clear).Text, "clear")
	want(t, "turns", o.turns(id, 9), "clear* alarm*")
	o.change("mark", clear, alarm)
	_, err := o.flags.ProvedMessage(3) // as reply does, without a lookup
	must(t, err)
}

func TestADeletedMessageLeavesAGapAndDoesNotComeBack(t *testing.T) {
	o := newOwner(t)
	read, unopened, kept := o.get(anonymous, "read", withFile("a", "b")), o.save("junk"), o.get(anonymous, "kept")
	o.open(read)
	o.change("mark", read)
	o.change("delete", read, unopened, "../identity.json")
	o.save("junk")
	want(t, "list", o.list(""), "kept*")
	o.change("mark", kept)
	want(t, "list", o.list(""), "kept#3")
	_, body := wallettest.Post(t, o.page, "file", fileQuery{ID: read})
	wallettest.WantSaid(t, string(body), errGone.Error())
}

func TestAHiddenPageFetchesOnlyOnRequestAndItsWarningStaysUntilItIsDismissed(t *testing.T) {
	o := newOwner(t)
	o.relay.SetLosses(&status.Losses{Expired: wallettest.LossOn(3, 2)})
	for i := range 3 {
		want(t, "has fetched", !o.state("").Fetch.Succeeded.IsZero(), i > 0)
		want(t, "fetches", len(o.relay.Fetches()), i)
		wallettest.Ask[none](t, o.page, "fetch", none{})
	}
	wallettest.Ask[none](t, o.page, "dismiss", o.awaitNotice("3 messages expired").ID)
	want(t, "notices", len(o.state("").Notices), 0)
}

func TestAFetchThatHangsHoldsUpTheNextOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fetches{requests: make(chan struct{}, 1)}
		var started atomic.Int32
		go f.run(t.Context(), func() error {
			started.Add(1)
			<-t.Context().Done()
			return nil
		})
		for range 5 {
			f.request()
			synctest.Wait()
		}
		want(t, "fetches at once", started.Load(), 1)
		time.Sleep(3 * fetchHeadStart)
		want(t, "fetches later", started.Load(), 2)
	})
}

func TestAFloodOfWarningsDropsNoEarlierOne(t *testing.T) {
	var n notices
	for i := range 6 * maxNotices {
		n.keep(keptNotice{Text: fmt.Sprint(i / 2), IsWarning: true})
	}
	all := n.all()
	want(t, "count", len(all), maxNotices+1)
	want(t, "first texts", all[0].Text+all[1].Text, "01")
}

func TestAWarningHasItsLatestTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n notices
		for i := range maxNotices {
			n.keep(keptNotice{Text: fmt.Sprint(i), IsWarning: true})
		}
		time.Sleep(time.Hour)
		n.keep(keptNotice{Text: "0", IsWarning: true})
		want(t, "ages", [2]time.Duration{time.Since(n.all()[0].Time), time.Since(n.all()[1].Time)}, [2]time.Duration{0, time.Hour})
	})
}

func TestAReplacedIdentityEndsTheCommand(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	_, other := wallettest.SavedIdentity(t, o.relay.URL)
	must(t, durable.Rename(other, o.flags.Identity))
	wallettest.WantError(t, o.ended(), "so this inbox ends")
}

func TestASummaryServesAllButTheOpenMessage(t *testing.T) {
	o := newOwner(t)
	id := o.get(anonymous, "", withBody(`{"content":"greetings","name":"May"}`), withFile("harbour.jpg", strings.Repeat("x", 50_000)))
	first := o.state("").Rows[0]
	want(t, "the bytes of the file", o.open(id).Files[0].Bytes, 50_000)

	envelope, orphan := filepath.Join(string(o.mail), "new", id), o.mail.Caches().SummaryFile(inbox.Entry{ID: uuid.NewV4().String()})
	must(t, errors.Join(os.WriteFile(envelope, make([]byte, 100_000), 0o600), os.WriteFile(orphan, nil, 0o600)))
	again := newOwner(t, func(f *receiving.FetchFlags) { *f = o.flags })
	want(t, "the search", again.list("may harbour greetings"), describe(first))
	got := again.state("").Rows[0]
	got.Arrived = first.Arrived
	want(t, "the row", got, first)
	want(t, "the sender of the damaged message", again.open(id).Row.Sender, unopened)
	want(t, "a summary without an envelope is left", paths.Exists(orphan), false)
	want(t, "the texts", fmt.Sprint(wallettest.Ask[[]turnText](t, again.page, "texts", []string{id, "gone"})), fmt.Sprint([]turnText{{id, "greetings", false}}))
	again.change("mark", id)
	want(t, "marking has opened the envelope", o.mail.Marks().Has(inbox.Entry{ID: id}, inbox.Failed), false)
}

func TestAStrangersNameComesFromTheWholeDID(t *testing.T) {
	nameOf := func(end string) string {
		return rowOf(opening.Message{Proved: true, From: did.ID("did:web:" + strings.Repeat("a", 200) + end)}).Name
	}
	if one, two := nameOf("1"), nameOf("2"); one == two || one != nameOf("1") || len(one) > 15 {
		t.Errorf("the names are %q and %q, want two short ones that differ", one, two)
	}
}
