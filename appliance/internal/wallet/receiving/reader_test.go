package receiving

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func partyOf(t testing.TB, i *identity.Identity) did.Party {
	t.Helper()
	party, err := i.DID().Party()
	must(t, err)
	return party
}

// reader is an identity with contacts and a mail folder. Each letter of its tests is a minute later than the last.
type reader struct {
	*identity.Identity
	t        testing.TB
	file     string
	contacts string
	now      time.Time
}

func newReader(t testing.TB) *reader {
	folder := t.TempDir()
	r := &reader{Identity: wallettest.NewAddress(t, "https://own.example"), t: t, now: time.Now().Add(-time.Hour),
		file: filepath.Join(folder, "identity.json"), contacts: filepath.Join(folder, "my contacts")}
	must(t, r.Save(r.file))
	return r
}

func (r *reader) mail() string { return wallet.MailOf(r.file) }

func (r *reader) tick() time.Time {
	r.now = r.now.Add(time.Minute)
	return r.now
}

// meet adds a contact with a new address.
func (r *reader) meet(name string) *identity.Identity {
	friend := wallettest.NewAddress(r.t, "https://old.example")
	must(r.t, contacts.Add(r.contacts, contacts.Contact{Name: name, DID: friend.DID()}))
	return friend
}

func (r *reader) replace(name string, id did.ID) {
	must(r.t, contacts.Replace(r.contacts, contacts.Contact{Name: name, DID: id}))
}

// seal returns a letter to the reader. It is anonymous if from is nil.
func (r *reader) seal(from *identity.Identity, text string, changes ...func(*didcrypt.Message)) []byte {
	m := didcrypt.Basic("", r.DID(), text, r.now)
	if from != nil {
		m.From = string(from.DID())
	}
	for _, change := range changes {
		change(&m)
	}
	var envelope []byte
	var err error
	if from == nil {
		envelope, err = didcrypt.Anoncrypt(m, partyOf(r.t, r.Identity))
	} else {
		envelope, err = didcrypt.Authcrypt(m, didcrypt.Secret{KeyID: m.From + did.AddressKey, Key: from.AgreementKey()}, partyOf(r.t, r.Identity))
	}
	must(r.t, err)
	return envelope
}

// get saves a new letter, as a fetch does.
func (r *reader) get(from *identity.Identity, text string, changes ...func(*didcrypt.Message)) {
	r.put(filepath.Join("new", uuid.NewV4().String()), r.seal(from, text, changes...))
}

func (r *reader) put(name string, envelope []byte) {
	path := filepath.Join(r.mail(), name)
	must(r.t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(r.t, os.WriteFile(path, envelope, 0o600))
	must(r.t, os.Chtimes(path, r.tick(), r.now))
}

// write keeps a copy as send does, with the reader's clock.
func (r *reader) write(to did.ID, c sent.Copy, state sent.State) {
	must(r.t, os.MkdirAll(r.mail(), 0o700))
	folder := sent.In(r.mail())
	slot := folder.Slot(uuid.NewV4().String())
	must(r.t, slot.Keep(c, r.Identity, to))
	must(r.t, slot.Close(state))
	all, err := folder.List(r.DID(), to)
	must(r.t, err)
	e := all[len(all)-1]
	must(r.t, os.Rename(e.Path, strings.Replace(e.Path, fmt.Sprint(e.Written.UnixMicro()), fmt.Sprint(r.tick().UnixMicro()), 1)))
}

// command stands in for the command read. It returns the Reading of the reader's files that the arguments ask for.
func (r *reader) command(t *testing.T, arguments string) Reading {
	t.Helper()
	parsed, err := wallettest.Parse[struct {
		Which       []string `arg:"" optional:""`
		All, Follow bool
		JSON        bool `name:"json"`
		Last        int
		After       *wallet.Number
		Attachments string
		FetchFlags
	}](t, arguments)
	must(t, err)
	read := Reading{FetchFlags: parsed.FetchFlags, All: parsed.All, Last: parsed.Last, After: parsed.After, Follow: parsed.Follow,
		JSON: parsed.JSON, Attachments: parsed.Attachments}
	read.Identity, read.Contacts, read.Notify = r.file, r.contacts, notice.Print
	for _, argument := range parsed.Which {
		if number, ok := wallet.ParseNumber(argument); ok {
			read.Numbers = append(read.Numbers, number)
		} else {
			read.With = argument
		}
	}
	return read
}

// print shows a Reading on standard output.
func (r Reading) print(ctx context.Context) error { return r.Show(ctx, plainScreen{r.JSON}) }

// plainScreen prints letters to standard output.
type plainScreen struct{ asJSON bool }

func (s plainScreen) Show(l opening.Message) error {
	if s.asJSON {
		return l.WriteJSON(os.Stdout)
	}
	return l.Print(os.Stdout, time.Local, 0)
}

func (s plainScreen) ShowOwn(c opening.Copy) error {
	if s.asJSON {
		return c.WriteJSON(os.Stdout)
	}
	return c.Print(os.Stdout, time.Local, 0)
}

func (plainScreen) Finish() {}

// read runs a read without the network.
func (r *reader) read(t *testing.T, arguments string) (stdout, stderr string) {
	t.Helper()
	return wallettest.Printed(t, func() error { return r.command(t, arguments+" --offline").print(t.Context()) })
}

// wantTexts runs a read, compares the texts that it prints, and returns its standard error.
func (r *reader) wantTexts(t *testing.T, arguments, want string) (stderr string) {
	t.Helper()
	stdout, stderr := r.read(t, arguments)
	if got := textsIn(stdout); got != want {
		t.Errorf("read %s prints %q, want %q", arguments, got, want)
	}
	return stderr
}

func textsIn(printed string) string {
	var texts []string
	for _, found := range regexp.MustCompile(`(?m)^  \| (.*)$`).FindAllStringSubmatch(printed, -1) {
		texts = append(texts, found[1])
	}
	return strings.Join(texts, " ")
}

// jsonLine has the members by which a script tells the letters of a conversation apart.
type jsonLine struct {
	Direction, Contact, Former, State, Text string
	AfterChange                             bool
}

func (r *reader) readJSON(t *testing.T, arguments string) (lines []jsonLine) {
	t.Helper()
	stdout, _ := r.read(t, arguments+" --json")
	for text := range strings.Lines(stdout) {
		var l jsonLine
		must(t, json.Unmarshal([]byte(text), &l))
		lines = append(lines, l)
	}
	return lines
}

func wantCount(t *testing.T, text, part string, want int) {
	t.Helper()
	if got := strings.Count(text, part); got != want {
		t.Errorf("%q occurs %d times, want %d, in:\n%s", part, got, want, text)
	}
}
