package sending

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestRecipientOfSend(t *testing.T) {
	ann := contacts.Contact{Name: "Ann Lee", DID: "did:web:ann.example", Private: true}
	list := wallettest.WriteFile(t, "contacts", ann.String()+"\n")
	damaged := wallettest.WriteFile(t, "contacts", "ann\n")
	for _, tt := range []struct {
		name, file, to string
		want           contacts.Contact
		err, warning   string
	}{
		{"a name in another case", list, "ann lee", ann, "", ""},
		{"the DID of a contact", list, " did:web:ann.example\n", ann, "", ""},
		{"the DID of a stranger", list, "did:web:bob.example", contacts.Contact{DID: "did:web:bob.example"}, "", ""},
		{"an unknown name", list, "bob", contacts.Contact{}, "neither a DID nor a contact", ""},
		{"two names", list, "ann lee,bob", contacts.Contact{}, "a message has one recipient", ""},
		{"a key id", list, "did:web:ann.example#key", contacts.Contact{}, "is not a DID", ""},
		{"a DID needs no contacts", damaged, "did:web:bob.example", contacts.Contact{DID: "did:web:bob.example"}, "", "line 1"},
		{"a name needs the contacts", damaged, "ann", contacts.Contact{}, "line 1", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var w Writer
			w.Contacts, w.Notify = tt.file, notice.Print
			var got contacts.Contact
			var err error
			_, said := wallettest.Printed(t, func() error { got, err = w.Recipient(tt.to); return nil })
			wallettest.WantError(t, err, tt.err)
			wallettest.WantSaid(t, said, tt.warning)
			if got != tt.want {
				t.Errorf("recipient = %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestSendWarnsOfAFormerAddress(t *testing.T) {
	u := newUser(t, deadRelay)
	former := u.meet(t, "ben")
	u.meet(t, "ben")
	u.Private = true
	wallettest.WantSaid(t, u.send(t, string(former.DID()), "hi"), "the message goes to a former DID of ben")
	wallettest.WantError(t, os.WriteFile(u.Contacts+".former", []byte("damaged\n"), 0o600), "")
	wallettest.WantSaid(t, u.send(t, string(former.DID()), "hi"), "contacts.former")
	former.take(t, 2)
}

func TestTheAdviceForAMissingEndpointFitsTheDID(t *testing.T) {
	for id, want := range map[did.ID]string{
		"did:key:z6Mk":        "holdmail identity new",
		"did:peer:2.Ez6LS":    "holdmail identity new",
		"did:cid:ann":         "Archon's wallet",
		"did:web:ann.example": "did.json",
		"did:foo:ann":         "the document of the DID",
	} {
		wallettest.WantError(t, checkRoutes(did.Party{ID: id}), want)
	}
}

// friend is a recipient with a relay that opens what it stores.
type friend struct {
	*identity.Identity
	answer atomic.Value

	mu  sync.Mutex // guards got
	got []didcrypt.Message
}

func newFriend(t *testing.T) *friend {
	f := &friend{}
	f.answer.Store(stored)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		envelope, _ := io.ReadAll(r.Body)
		a := f.answer.Load().(answer)
		if a == stored {
			opened, err := didcrypt.Open(envelope, wallet.SecretsOf(f.Identity), did.ID.Party)
			wallettest.WantError(t, err, "")
			f.mu.Lock()
			defer f.mu.Unlock()
			f.got = append(f.got, opened.Message)
		}
		if json.Valid([]byte(a.body)) {
			w.Header().Set("Content-Type", "application/json")
		}
		w.WriteHeader(a.status)
		io.WriteString(w, a.body)
	}))
	t.Cleanup(relay.Close)
	f.Identity, _ = wallettest.SavedIdentity(t, relay.URL+"/didcomm")
	return f
}

// take returns the messages since the last call, and fails the test unless there are that many.
func (f *friend) take(t *testing.T, count int) []didcrypt.Message {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	got := f.got
	f.got = nil
	if len(got) != count {
		t.Fatalf("the friend has got %d messages, want %d", len(got), count)
	}
	return got
}

// Send stands in for the command send.
type Send struct {
	To   string
	Text *string
	LetterFlags
}

// sendDraft is Send.Run for a draft with files.
func (s Send) sendDraft(ctx context.Context, d Draft) error {
	to, persona, err := s.writer().RecipientWithPersona(s.To)
	if err != nil {
		return err
	}
	s.Persona, d.files = persona, slices.Clone(d.files)
	return s.writer().Send(ctx, to, func() (Draft, error) { return d, nil })
}

func (s Send) writer() Writer { return Writer{s.LetterFlags} }

func (s Send) Run(ctx context.Context) error {
	to, err := s.writer().Recipient(s.To)
	if err != nil {
		return err
	}
	return s.writer().Send(ctx, to, func() (Draft, error) { return Draft{Text: *s.Text}, nil })
}

// user has an identity, its mail and contacts.
type user struct{ LetterFlags }

const deadRelay = "http://127.0.0.1:1/didcomm"

func newUser(t *testing.T, endpoint string) (u user) {
	_, u.Identity = wallettest.SavedIdentity(t, endpoint)
	u.Contacts = filepath.Join(t.TempDir(), "contacts")
	u.Notify = notice.Print
	return u
}

func (u user) self(t *testing.T) *identity.Identity {
	self, err := identity.Open(u.Identity)
	wallettest.WantError(t, err, "")
	return self
}

// meet returns a new friend, and adds or changes the contact. The mark private allows the friend's relay.
func (u user) meet(t *testing.T, name string) *friend {
	f := newFriend(t)
	wallettest.WantError(t, contacts.Replace(u.Contacts, contacts.Contact{Name: name, DID: f.DID(), Private: true}), "")
	return f
}

// receive gives the user a message from a friend, as a read that has shown it. Without isProved it only claims its sender.
func (u user) receive(t *testing.T, from *friend, id, thread string, isProved bool) {
	t.Helper()
	to, err := u.self(t).DID().Party()
	m := didcrypt.Basic(from.DID(), to.ID, "hello", time.Now())
	m.ID, m.Thread = id, thread
	envelope, packErr := didcrypt.Anoncrypt(m, to)
	if isProved {
		envelope, packErr = didcrypt.Authcrypt(m, wallet.SecretsOf(from.Identity)[0], to)
	}
	mail, _ := u.Inbox()
	store := mail.Store()
	wallettest.WantError(t, cmp.Or(err, packErr, store.Save(client.Message{Envelope: string(envelope)}), store.Sync()), "")
	wallettest.WantError(t, mail.ShowNew(t.Context(), func(inbox.Entry) error { return nil }), "")
}

// send sends a letter that must arrive, and returns the standard error of the command.
func (u user) send(t *testing.T, to, text string) (said string) {
	t.Helper()
	_, said = wallettest.Printed(t, func() error { return Send{to, &text, u.LetterFlags}.Run(t.Context()) })
	return said
}

// reply answers a message as the command reply does.
func (u user) reply(t *testing.T, number int) error {
	w := Writer(u)
	l, errLetter := w.ProvedMessage(wallet.Number(number))
	to, errSender := w.SenderOf(l)
	if err := cmp.Or(errLetter, errSender); err != nil {
		t.Fatal(err)
	}
	var err error
	wallettest.Printed(t, func() error {
		d := Draft{Text: "yes", Thread: w.BeginReply(l, to)}
		err = w.Send(t.Context(), to, func() (Draft, error) { return d, nil })
		return nil
	})
	return err
}

func TestAReplyGoesToTheSenderInTheThread(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	for i, tt := range []struct{ id, thread, want, warning string }{
		{"first", "", "first", ""},
		{"second", "first", "first", ""},
		{"third", "\x1b[2J\"\n", "\x1b[2J\"\n", ""},
		{"fourth", strings.Repeat("x", maxThreadBytes+1), "", "the reply names no thread"},
	} {
		u.receive(t, ben, tt.id, tt.thread, true)
		var said string
		u.Notify = func(n notice.Notice) error {
			if n.Kind == notice.Warning {
				said += n.Text
			}
			return nil
		}
		wallettest.WantError(t, u.reply(t, i+1), "")
		wallettest.WantSaid(t, said, tt.warning)
		if got := ben.take(t, 1)[0].Thread; got != tt.want {
			t.Errorf("the reply to the %s message has the thread %.40q, want %q", tt.id, got, tt.want)
		}
	}
}

func TestTheSameTextInAnotherThreadIsNoRepeat(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	u.receive(t, ben, "1", "", true)
	u.receive(t, ben, "2", "", true)
	ben.answer.Store(relayOff)
	for _, number := range []int{1, 2, 2} {
		wallettest.WantTemporary(t, u.reply(t, number), true)
	}
	ben.answer.Store(stored)
	wallettest.WantError(t, run(t, Send{"ben", new("yes"), u.LetterFlags}), "")
	if got := ben.take(t, 3); got[0].Thread != "1" || got[1].Thread != "2" || got[2].Thread != "" {
		t.Errorf("the threads are %q, %q and %q; want 1, 2 and none", got[0].Thread, got[1].Thread, got[2].Thread)
	}
}

// Release 6 gave this digest to its letter, as its id.
func TestALetterWithoutAThreadKeepsItsDigest(t *testing.T) {
	const want = "e44b677a48868b25be2e8815faf676c002097ba9e024063c4a18b165167ec5f8"
	d := Draft{id: "1", fromPrior: "a.b.c", Text: "hi"}
	if got := d.digest(outbox.Labels{}, "", did.Party{ID: "did:peer:2.Ez6LSbysY2xFMRpGMhb7tFTLMpeuPRaqaWM1yECx2AtzE3KCc.SeyJ0IjoiZG0iLCJzIjp7InVyaSI6Imh0dHA6Ly8xMjcuMC4wLjE6MSJ9fQ"}); got != want {
		t.Errorf("the id is %s, want %s", got, want)
	}
}

func TestASealedDraftKeepsItsHeaders(t *testing.T) {
	ben := newFriend(t)
	to, _ := ben.DID().Party()
	c := newLetterSender(t.Context(), outbox.Options{}, newUser(t, deadRelay).self(t), notice.Print)
	sealed, err := c.seal(Draft{id: "1", Thread: "2", fromPrior: "a.b.c", Text: "hi"})
	wallettest.WantError(t, err, "")
	d, err := c.unseal(sealed)
	wallettest.WantError(t, err, "")
	envelope, err := c.encrypt(d, to, nil)
	wallettest.WantError(t, err, "")
	opened, err := didcrypt.Open(envelope, wallet.SecretsOf(ben.Identity), did.ID.Party)
	if m := opened.Message; err != nil || m.ID != "1" || m.Thread != "2" || m.FromPrior != "a.b.c" || opened.Proof != didcrypt.Proved {
		t.Errorf("got %+v, %v; want a proved message with the headers of its draft", opened, err)
	}
}

func TestOnlyTheFrontPrints(t *testing.T) { wallettest.WantNoPrinting(t) }
