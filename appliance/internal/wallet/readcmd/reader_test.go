package readcmd

import (
	"cmp"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantCount(t *testing.T, text, part string, want int) {
	t.Helper()
	if got := strings.Count(text, part); got != want {
		t.Errorf("%q occurs %d times, want %d, in:\n%s", part, got, want, text)
	}
}

// reader is an identity with contacts and a mail folder.
type reader struct {
	*identity.Identity
	t              *testing.T
	party          did.Party
	file, contacts string
	now            time.Time // the time of the last letter
}

func newReader(t *testing.T) *reader {
	r := &reader{t: t, contacts: filepath.Join(t.TempDir(), "contacts"), now: time.Now().Add(-time.Hour)}
	r.Identity, r.file = wallettest.SavedIdentity(t, "https://own.example")
	r.party, _ = r.DID().Party()
	return r
}

// meet adds a contact with a new address.
func (r *reader) meet(name string) *identity.Identity {
	friend := wallettest.NewAddress(r.t, "https://old.example")
	must(r.t, contacts.Add(r.contacts, contacts.Contact{Name: name, DID: friend.DID()}))
	return friend
}

// get saves a new letter, as a fetch does.
func (r *reader) get(from *identity.Identity, text string) {
	r.now = r.now.Add(time.Minute)
	envelope, err := didcrypt.Authcrypt(didcrypt.Basic(from.DID(), r.DID(), text, r.now), wallet.SecretsOf(from)[0], r.party)
	store := inbox.Inbox(wallet.MailOf(r.file)).Store()
	must(r.t, cmp.Or(err, store.Save(client.Message{Envelope: string(envelope), Received: r.now}), store.Sync()))
}

// command returns a read of the reader's files.
func (r *reader) command(t *testing.T, arguments string) Read {
	t.Helper()
	read, err := wallettest.Parse[Read](t, arguments)
	must(t, err)
	read.Identity, read.Contacts = r.file, r.contacts
	return read
}

// read runs a read without the network, and returns its standard output.
func (r *reader) read(t *testing.T, arguments string) string {
	t.Helper()
	stdout, _ := wallettest.Printed(t, func() error { return r.command(t, arguments+" --offline").Run(t.Context()) })
	return stdout
}
