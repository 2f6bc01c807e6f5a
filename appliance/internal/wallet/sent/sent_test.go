package sent_test

import (
	"bytes"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const ben, bensNext, cat did.ID = "did:web:ben.example", "did:web:ben.example:next", "did:web:cat.example"

const anID = "01000000-0000-4000-8000-000000000000"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writer is a sender with a folder of copies.
type writer struct {
	*identity.Identity
	folder sent.Folder
}

func newWriter(t *testing.T, mail string) writer {
	self := wallettest.NewAddress(t, "https://relay.example")
	return writer{self, sent.In(mail)}
}

func (w writer) slot() sent.Slot { return w.folder.Slot(anID) }

func (w writer) send(t *testing.T, to did.ID, c sent.Copy) {
	t.Helper()
	must(t, w.slot().Keep(c, w.Identity, to))
	must(t, w.slot().Close(sent.Sent))
}

func (w writer) list(t *testing.T, to ...did.ID) []sent.Entry {
	t.Helper()
	entries, err := w.folder.List(w.DID(), to...)
	must(t, err)
	return entries
}

func (w writer) open(e sent.Entry) (sent.Copy, error) {
	return e.Open([]didcrypt.Secret{{KeyID: w.KeyID(), Key: w.AgreementKey()}})
}

func TestAListHasOnlyTheLettersBetweenItsParties(t *testing.T) {
	mail := t.TempDir()
	ann, other := newWriter(t, mail), newWriter(t, mail)
	ann.send(t, bensNext, sent.Copy{Text: "1"})
	ann.send(t, cat, sent.Copy{Text: "for cat"})
	other.send(t, ben, sent.Copy{Text: "of another identity"})
	ann.send(t, ben, sent.Copy{Text: "2"})
	must(t, os.WriteFile(ann.list(t, cat)[0].Path, []byte("damaged"), 0o600))
	got := ""
	for _, e := range ann.list(t, ben, bensNext) {
		c, err := ann.open(e)
		must(t, err)
		got += c.Text
	}
	if got != "12" {
		t.Errorf("the texts are %q, want 12", got)
	}
	if _, err := ann.open(ann.list(t, cat)[0]); err == nil {
		t.Error("a damaged copy opens")
	}
}

func TestALetterThatWaitsIsListedOnlyForItsRecipient(t *testing.T) {
	ann := newWriter(t, t.TempDir())
	must(t, ann.slot().Keep(sent.Copy{Text: "for cat"}, ann.Identity, cat))
	if forBen, forCat := ann.list(t, ben), ann.list(t, cat); len(forBen) != 0 || len(forCat) != 1 {
		t.Errorf("%d letters to ben and %d to cat, want 0 and 1", len(forBen), len(forCat))
	}
}

func TestAMessageOfAnotherTypeIsNoCopy(t *testing.T) {
	ann := newWriter(t, t.TempDir())
	ann.send(t, ben, sent.Copy{Text: "1"})
	later, err := sent.Seal(didcrypt.Message{Type: "holdmail/sent-copy/2", Body: []byte(`{"words":"1"}`)}, ann.Identity)
	must(t, err)
	e := ann.list(t, ben)[0]
	must(t, os.WriteFile(e.Path, later, 0o600))
	if _, err := ann.open(e); err == nil || !strings.Contains(err.Error(), "from a later release") {
		t.Errorf("got %v, want that it is no copy", err)
	}
}

func TestACopyIsEncryptedAndCutAtACharacter(t *testing.T) {
	const limit = 64 << 10
	files := []sent.File{{Name: "secret.txt", Bytes: 3}}
	whole := "secret" + strings.Repeat("x", limit-6)
	for text, want := range map[string]sent.Copy{
		whole:                 {Text: whole},
		whole + "y":           {Text: whole, Cut: true},
		whole[:limit-1] + "€": {Text: whole[:limit-1], Cut: true},
	} {
		ann := newWriter(t, t.TempDir())
		ann.send(t, ben, sent.Copy{ID: "1", Thread: "secret thread", Text: text, Files: files})
		want.ID, want.Thread, want.Files = "1", "secret thread", files
		e := ann.list(t, ben)[0]
		if got, err := ann.open(e); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("a text of %d bytes: got %d bytes, cut = %v, %v; want %d, %v", len(text), len(got.Text), got.Cut, err, len(want.Text), want.Cut)
		}
		stored, err := os.ReadFile(e.Path)
		if err != nil || bytes.Contains(stored, []byte("secret")) || strings.Contains(e.Path, anID) {
			t.Errorf("%s reveals the text or its id, or cannot be read: %v", e.Path, err)
		}
	}
}

func TestACopyOpensAfterAnotherCommandHasEndedItsLetter(t *testing.T) {
	ann := newWriter(t, t.TempDir())
	must(t, ann.slot().Keep(sent.Copy{Text: "hi"}, ann.Identity, ben))
	before := ann.list(t, ben)[0]
	must(t, ann.slot().Close(sent.Sent))
	if c, err := ann.open(before); c.Text != "hi" || ann.list(t, ben)[0].Name != before.Name {
		t.Errorf("got %+v, %v; want the text, under the same name", c, err)
	}
}

func TestAHeaderIsSignedOnceAndEndsWithALetter(t *testing.T) {
	a := sent.AnnouncementsOf("did:web:ann.example", t.TempDir())
	for _, signed := range []string{"a.b.c", "d.e.f"} {
		if got, err := a.Signed("did:web:old.example", func() (string, error) { return signed, nil }); got != "a.b.c" {
			t.Errorf("Signed = %q, %v; want the first header", got, err)
		}
	}
	want := func(header string, ids ...did.ID) {
		t.Helper()
		if got, _, err := a.Header(ids...); got != header || err != nil {
			t.Errorf("Header(%v) = %q, %v; want %q", ids, got, err, header)
		}
	}
	must(t, a.Tell(ben, "a.b.c"))
	must(t, a.Heard(cat))
	want("", cat)
	want("a.b.c", bensNext, ben)
	must(t, a.Heard(ben))
	want("", bensNext, ben)
	must(t, a.Tell(ben, "a.b.c"))
	want("", ben)
}
