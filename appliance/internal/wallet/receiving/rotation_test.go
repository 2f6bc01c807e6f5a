package receiving

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const changeCommand = "holdmail contact add --replace"

// succeeds gives a message the header by which prior names next, signed with the key of signer.
func succeeds(t *testing.T, prior did.ID, signer *identity.Identity, next did.ID) func(*didcrypt.Message) {
	key := did.NamedKey{ID: string(prior) + "#key-2", Key: partyOf(t, signer).Signing[0].Key}
	header, err := didcrypt.SignRotation(did.Party{ID: prior, Signing: []did.NamedKey{key}}, signer, next, time.Now())
	must(t, err)
	return func(m *didcrypt.Message) { m.FromPrior = header }
}

func TestEachFormOfReadTellsOfANewAddressOnce(t *testing.T) {
	r := newReader(t)
	old, moved := r.meet("Aunt May"), wallettest.NewAddress(t, "https://new.example:8443")
	r.meet("cat")
	header := succeeds(t, old.DID(), old, moved.DID())
	r.get(moved, "a", header)
	r.get(moved, "b", header)
	command := changeCommand + " 'Aunt May' " + string(moved.DID()) +
		" --identity " + terminal.ShellWord(r.file) + " --contacts " + terminal.ShellWord(r.contacts) + "\n"
	for _, arguments := range []string{"cat", "", "--all --json", "2"} {
		stdout, said := r.read(t, arguments)
		wantCount(t, stdout, "May", 0)
		wantCount(t, said, "Aunt May announces a new address at new.example:8443", 1)
		wantCount(t, said, "in another way", 1)
		wantCount(t, said, command, 1)
	}
	r.replace("Aunt May", moved.DID())
	wantCount(t, r.wantTexts(t, "--all", "a b"), "May", 0)
}

func TestHeadersThatAnnounceNothing(t *testing.T) {
	former, present := wallettest.NewAddress(t, "https://old.example"), wallettest.NewAddress(t, "https://present.example")
	next, thief := wallettest.NewAddress(t, "https://new.example"), wallettest.NewAddress(t, "https://thief.example")
	valid := succeeds(t, present.DID(), present, next.DID())
	for _, tt := range []struct {
		name   string
		from   *identity.Identity
		header func(*didcrypt.Message)
		want   string // It is "" if no warning is due.
	}{
		{"another key has signed", thief, succeeds(t, present.DID(), thief, thief.DID()), "signature is wrong"},
		{"it is copied from another letter", thief, valid, "another DID than its sender"},
		{"the sender is only claimed", nil, func(m *didcrypt.Message) { valid(m); m.From = string(next.DID()) }, "does not prove its sender"},
		{"it ends the relationship", nil, succeeds(t, present.DID(), present, ""), "names no new DID"},
		{"it is no JWT", thief, func(m *didcrypt.Message) { m.FromPrior = "\x1b[2J" }, "no signed JWT"},
		{"a former DID names a third", thief, succeeds(t, former.DID(), former, thief.DID()), "a former address of ann names a third"},
		{"a former DID names the present one", present, succeeds(t, former.DID(), former, present.DID()), ""},
		{"the old DID is a stranger's", next, succeeds(t, thief.DID(), thief, next.DID()), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newReader(t)
			must(t, contacts.Add(r.contacts, contacts.Contact{Name: "ann", DID: former.DID()}))
			r.replace("ann", present.DID())
			r.get(tt.from, "hello", tt.header)
			said := r.wantTexts(t, "", "hello")
			wantCount(t, said, changeCommand, 0)
			wantCount(t, said, "warning: ", min(1, len(tt.want)))
			if !strings.Contains(said, tt.want) {
				t.Errorf("read says %q, want %q", said, tt.want)
			}
		})
	}
}

func TestFalseHeadersAreBoundedAndHideNoTrueOne(t *testing.T) {
	r := newReader(t)
	ann, moved := r.meet("ann"), wallettest.NewAddress(t, "https://new.example")
	for range 20 {
		thief := wallettest.NewAddress(t, "https://thief.example")
		r.get(thief, "false", succeeds(t, ann.DID(), thief, thief.DID()))
	}
	r.get(moved, "true", succeeds(t, ann.DID(), ann, moved.DID()))
	_, said := r.read(t, "")
	wantCount(t, said, "warning: ", maxFindings+1)
	wantCount(t, said, changeCommand+" ann "+string(moved.DID()), 1)
}

func TestOnlyAContactsDIDIsLookedUp(t *testing.T) {
	const annsDID, strangersDID did.ID = "did:cid:ann", "did:cid:stranger"
	keys, moved := wallettest.NewAddress(t, "https://old.example"), wallettest.NewAddress(t, "https://new.example")
	var calls atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		fmt.Fprintf(w, `{"didDocument":{"id":"%s","authentication":["%[1]s#key-2"],"verificationMethod":[{"id":"%[1]s#key-2",
			"type":"JsonWebKey2020","publicKeyJwk":{"kty":"OKP","crv":"Ed25519","x":%q}}]}}`,
			annsDID, base64.RawURLEncoding.EncodeToString([]byte(partyOf(t, keys).Signing[0].Key.Point)))
	}))
	defer node.Close()
	r := newReader(t)
	must(t, contacts.Add(r.contacts, contacts.Contact{Name: "ann", DID: annsDID}))
	must(t, contacts.Add(r.contacts, contacts.Contact{Name: "web", DID: "did:web:web.invalid"}))
	for _, prior := range []did.ID{strangersDID, annsDID, annsDID, "did:web:web.invalid"} {
		r.get(moved, "hello", succeeds(t, prior, keys, moved.DID()))
	}
	_, said := r.read(t, "--gatekeeper "+node.URL)
	wantCount(t, said, "cannot be checked", 2)
	if calls.Load() > 0 {
		t.Error("--offline has called the node")
	}
	_, said = wallettest.Printed(t, func() error { return r.command(t, "1 2 3 4 --gatekeeper "+node.URL).print(t.Context()) })
	wantCount(t, said, changeCommand+" ann ", 1)
	wantCount(t, said, "they were not looked up; to check it, run: holdmail read --look-up 4", 1)
	if got := calls.Load(); got != 1 {
		t.Errorf("%d lookups, want 1", got)
	}
}

func TestEachPassLooksUpTheSignerOfAHeaderAgain(t *testing.T) {
	node := &downNode{}
	var f FetchFlags
	f.Notify = notice.Print
	r := newRotations(t.Context(), f, node)
	defer r.close()
	for range 2 {
		<-r.parties.start("did:cid:ann").done
		r.tell(contacts.Book{})
	}
	if got := node.calls.Load(); got != 2 {
		t.Errorf("%d lookups, want 2", got)
	}
}

func TestALaterLetterFromAFormerAddressIsMarked(t *testing.T) {
	const mark = "message 3 is from a former address of ann"
	r := newReader(t)
	old, moved := r.meet("ann"), wallettest.NewAddress(t, "https://new.example")
	r.get(old, "before")
	r.write(old.DID(), sent.Copy{Text: "answer"}, sent.Sent)
	r.get(moved, "moved")
	r.read(t, "")
	r.replace("ann", moved.DID())
	r.get(old, "after")
	wantCount(t, r.wantTexts(t, "", "after"), mark, 1)
	said := r.wantTexts(t, "--all", "before moved after")
	wantCount(t, said, mark, 1)
	wantCount(t, said, "former address", 1)

	want := []jsonLine{{Text: "before"}, {Text: "moved", Contact: "ann"}, {Text: "after"}}
	if got := r.readJSON(t, "--all"); !slices.Equal(got, want) {
		t.Errorf("read --all = %+v, want %+v", got, want)
	}
	want = []jsonLine{
		{Direction: "received", Former: "ann", Text: "before"}, {Direction: "sent", State: "sent", Text: "answer"},
		{Direction: "received", Contact: "ann", Text: "moved"}, {Direction: "received", Former: "ann", AfterChange: true, Text: "after"},
	}
	if got := r.readJSON(t, "ann"); !slices.Equal(got, want) {
		t.Errorf("read ann = %+v, want %+v", got, want)
	}
	stdout, _ := r.read(t, "ann")
	for _, from := range []string{"From: ann (proved, at an earlier address)", "From: ann (proved)", "From: (from a former address of ann"} {
		wantCount(t, stdout, from, 1)
	}
}

func TestALetterFromAFormerAddressIsMarkedIfItOpensLater(t *testing.T) {
	const formerDID did.ID = "did:cid:ann"
	keys := wallettest.NewAddress(t, "https://old.example")
	var isPublished atomic.Bool
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !isPublished.Load() {
			fmt.Fprint(w, `{"didResolutionMetadata":{"error":"notFound"},"didDocument":{}}`)
			return
		}
		fmt.Fprintf(w, `{"didDocument":{"id":"%s","keyAgreement":["%[1]s#key-1"],"verificationMethod":[{"id":"%[1]s#key-1",
			"type":"JsonWebKey2020","publicKeyJwk":{"kty":"OKP","crv":"X25519","x":%q}}]}}`,
			formerDID, base64.RawURLEncoding.EncodeToString(keys.AgreementKey().PublicKey().Bytes()))
	}))
	defer node.Close()
	r := newReader(t)
	read := func(arguments string) (stdout, stderr string) {
		return wallettest.Printed(t, func() error { return r.command(t, arguments+" --gatekeeper "+node.URL).print(t.Context()) })
	}
	must(t, contacts.Add(r.contacts, contacts.Contact{Name: "ann", DID: formerDID}))
	r.replace("ann", wallettest.NewAddress(t, "https://new.example").DID())
	r.get(keys, "hello", func(m *didcrypt.Message) { m.From = string(formerDID) })
	wantCount(t, r.wantTexts(t, "", ""), "former address", 0)
	read("1")
	isPublished.Store(true)
	_, said := read("1")
	wantCount(t, said, "message 1 is from a former address of ann", 1)
	want := []jsonLine{{Direction: "received", Former: "ann", AfterChange: true, Text: "hello"}}
	if got := r.readJSON(t, "ann"); !slices.Equal(got, want) {
		t.Errorf("read ann = %+v, want %+v", got, want)
	}
}

func TestAProvedMessageEndsOurOwnHeader(t *testing.T) {
	for _, arguments := range []string{"", "ann", "cat"} {
		r := newReader(t)
		ann, cat := r.meet("ann"), r.meet("cat")
		told := sent.AnnouncementsOf(r.DID(), r.mail())
		must(t, told.Tell(ann.DID(), "a.b.c"))
		must(t, told.Tell(cat.DID(), "a.b.c"))
		r.get(ann, "hello")
		r.get(nil, "forged", func(m *didcrypt.Message) { m.From = string(cat.DID()) })
		r.read(t, arguments)
		toAnn, _, _ := told.Header(ann.DID())
		toCat, _, _ := told.Header(cat.DID())
		if toAnn != "" || toCat == "" {
			t.Errorf("after read %s, the headers are %q for ann and %q for cat; want one only for cat", arguments, toAnn, toCat)
		}
	}
}

func TestTheLatestAnnouncementIsRememberedUntilTheUserDecides(t *testing.T) {
	first, latest := wallettest.NewAddress(t, "https://first.example"), wallettest.NewAddress(t, "https://latest.example")
	for name, decide := range map[string]func(*testing.T, *reader, contacts.Contact){
		"changed": func(_ *testing.T, r *reader, c contacts.Contact) { r.replace(c.Name, latest.DID()) },
		"kept":    func(t *testing.T, r *reader, c contacts.Contact) { r.replace(c.Name, c.DID); r.read(t, "--all") },
		"removed": func(t *testing.T, r *reader, c contacts.Contact) {
			must(t, contacts.Remove(r.contacts, c.Name))
			must(t, contacts.Add(r.contacts, c))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReader(t)
			ann := r.meet("ann")
			r.get(first, "a", succeeds(t, ann.DID(), ann, first.DID()))
			wantCount(t, r.wantTexts(t, "ann", ""), "thief", 1)
			r.get(latest, "b", succeeds(t, ann.DID(), ann, latest.DID()))
			r.get(first, "forged", succeeds(t, ann.DID(), first, first.DID()))
			r.read(t, "")
			r.read(t, "1")
			r.meet("cat")
			said := r.wantTexts(t, "ann", "")
			wantCount(t, said, "thief", 1)
			wantCount(t, said, changeCommand+" ann "+string(latest.DID()), 1)
			wantCount(t, r.wantTexts(t, "cat", ""), "thief", 0)
			decide(t, r, contacts.Contact{Name: "ann", DID: ann.DID()})
			_, said = r.read(t, "ann")
			wantCount(t, said, "thief", 0)
		})
	}
}

func TestOnlyAnotherAddressRenewsADeclinedAnnouncement(t *testing.T) {
	r := newReader(t)
	ann, declined, other := r.meet("ann"), wallettest.NewAddress(t, "https://declined.example"), wallettest.NewAddress(t, "https://other.example")
	r.get(declined, "a", succeeds(t, ann.DID(), ann, declined.DID()))
	r.read(t, "")
	r.replace("ann", ann.DID())
	for reminders, next := range []*identity.Identity{declined, other} {
		r.get(next, "b", succeeds(t, ann.DID(), ann, next.DID()))
		r.read(t, "")
		wantCount(t, r.wantTexts(t, "ann", ""), "thief", reminders)
	}
}
