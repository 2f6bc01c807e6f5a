package inboxcmd

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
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
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func await(t *testing.T, what string, isDone func() bool) {
	t.Helper()
	for start := time.Now(); !isDone(); time.Sleep(5 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// owner is an identity with its page. Each step of the index reads only one file.
type owner struct {
	*identity.Identity
	t     *testing.T
	flags receiving.FetchFlags
	relay *wallettest.LossyRelay
	mail  inbox.Inbox
	now   time.Time
	page  wallettest.Page
	ended func() error // waits for the end of the command
}

func newOwner(t *testing.T, changes ...func(*receiving.FetchFlags)) *owner {
	o := &owner{t: t, relay: wallettest.NewLossyRelay(t, nil), now: time.Now().Add(-time.Hour)}
	o.Identity, o.flags.Identity = wallettest.SavedIdentity(t, o.relay.URL)
	o.flags.Contacts, o.flags.MaxAnswer = filepath.Join(t.TempDir(), "contacts"), 64<<20
	o.mail = inbox.Inbox(wallet.MailOf(o.flags.Identity))
	for _, change := range changes {
		change(&o.flags)
	}
	s, err := newServer(t.Context(), o.flags, "v1")
	must(t, err)
	s.index.stepTime = 0
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	o.ended = sync.OnceValue(func() error {
		defer s.mailbox.Close()
		return s.serve(t.Context(), l)
	})
	go o.ended()
	t.Cleanup(func() { o.ended() })
	o.page = wallettest.OpenPage(t, s.page.Link(l.Addr().String()))
	return o
}

// friend is a contact with a relay of its own.
type friend struct {
	*identity.Identity
	key        didcrypt.Secret
	status     atomic.Int32 // of the relay's responses
	got        chan didcrypt.Message
	hasForm    atomic.Bool
	asksToWait atomic.Bool
	hangs      atomic.Bool // after it has read a request
}

func (o *owner) meet(name string) *friend {
	f := &friend{got: make(chan didcrypt.Message, 10)}
	f.status.Store(http.StatusAccepted)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		envelope, _ := io.ReadAll(r.Body)
		status := int(f.status.Load())
		if r.Method == http.MethodGet && f.hasForm.Load() {
			fmt.Fprintf(w, `<html data-offer="%s">`, base64.StdEncoding.EncodeToString([]byte(`{"uploadLimit":5242880,"room":1e8}`)))
			return
		}
		if opened, err := didcrypt.Open(envelope, []didcrypt.Secret{f.key}, did.ID.Party); err == nil && status == http.StatusAccepted {
			f.got <- opened.Message
		}
		if f.hangs.Load() {
			<-r.Context().Done()
		}
		if f.asksToWait.Load() {
			w.Header().Set("Retry-After", "3000")
		}
		w.WriteHeader(status)
	}))
	o.t.Cleanup(relay.Close)
	f.Identity = wallettest.NewAddress(o.t, relay.URL)
	f.key = wallet.SecretsOf(f.Identity)[0]
	must(o.t, contacts.Replace(o.flags.Contacts, contacts.Contact{Name: name, DID: f.DID(), Private: true}))
	return f
}

var anonymous didcrypt.Secret

// get saves a new message as a fetch does, and returns its id.
func (o *owner) get(from didcrypt.Secret, text string, changes ...func(*didcrypt.Message)) string {
	sender, _, _ := strings.Cut(from.KeyID, "#")
	m := didcrypt.Basic(did.ID(sender), o.DID(), text, o.now)
	for _, change := range changes {
		change(&m)
	}
	party, err := o.DID().Party()
	must(o.t, err)
	envelope, err := didcrypt.Anoncrypt(m, party)
	if from.Key != nil {
		envelope, err = didcrypt.Authcrypt(m, from, party)
	}
	must(o.t, err)
	return o.save(string(envelope))
}

func (o *owner) save(envelope string) string {
	o.now = o.now.Add(time.Second)
	store := o.mail.Store()
	e, _, err := store.Add(client.Message{Envelope: envelope, Received: o.now})
	must(o.t, errors.Join(err, store.Sync()))
	return e.ID
}

func withBody(body string) func(*didcrypt.Message) {
	return func(m *didcrypt.Message) { m.Body = []byte(body) }
}

func withFile(name, content string) func(*didcrypt.Message) {
	return func(m *didcrypt.Message) {
		m.Attachments = append(m.Attachments, didcrypt.Attachment{Filename: name, MediaType: "image/png", Content: []byte(content)})
	}
}

// state repeats a search until nothing is left to open, look up or fetch.
func (o *owner) state(search string) state { return o.stateFor(listQuery{Search: search, Count: 50}) }

func (o *owner) stateFor(q listQuery) (s state) {
	o.t.Helper()
	await(o.t, "the list", func() bool {
		s = wallettest.Ask[state](o.t, o.page, "state", q)
		return s.Left == 0 && s.Fetch.Pending == 0 && !slices.ContainsFunc(s.Rows, func(r row) bool { return r.Sender == lookingUp })
	})
	return s
}

// list returns the first word of each row with its number, and * if it is unread.
func (o *owner) list(search string) string { return describeRows(o.state(search)) }

func describeRows(s state) string {
	var rows []string
	for _, r := range s.Rows {
		rows = append(rows, describe(r))
	}
	return strings.Join(rows, " ")
}

func describe(r row) string {
	text, _, _ := strings.Cut(cmp.Or(r.Start, string(r.Sender)), " ")
	if r.Number > 0 {
		text += fmt.Sprint("#", r.Number)
	}
	if r.Unread {
		text += "*"
	}
	return text
}

func (o *owner) conversation(q conversationQuery) (c conversation) {
	await(o.t, "the conversation", func() bool {
		c = wallettest.Ask[conversation](o.t, o.page, "conversation", q)
		return c.IsComplete
	})
	return c
}

// turns is like list for a conversation. Each of the owner's messages has its state, and ? stands for one that is left out.
func (o *owner) turns(with did.ID, count int) string {
	c := o.conversation(conversationQuery{With: with, Count: count})
	var turns []string
	for _, t := range c.Turns {
		if t.Own != nil {
			turns = append(turns, t.Own.Text+":"+t.Own.State)
		} else {
			turns = append(turns, describe(*t.Received))
		}
	}
	for range c.Doubtful {
		turns = append(turns, "?")
	}
	if c.HasEarlier {
		turns = append(turns, "…")
	}
	return strings.Join(turns, " ")
}

func (o *owner) open(id string) message { return wallettest.Ask[message](o.t, o.page, "message", id) }

func (o *owner) change(call string, ids ...string) {
	o.t.Helper()
	want(o.t, call, wallettest.Ask[bool](o.t, o.page, call, ids), true)
}

// send makes the calls of the page's Send.
func (o *owner) send(d draft, files ...string) sent.State {
	for i, content := range files {
		d.Files = append(d.Files, draftFile{fmt.Sprint(i, ".jpg"), uint(len(content)), 0})
	}
	t := wallettest.Ask[ticket](o.t, o.page, "prepare", d)
	if t.Refusal != "" {
		return sent.NotSent
	}
	return o.submit(t.Token, strings.NewReader(strings.Join(files, ""))).State
}

// submit returns the zero outcome if the call fails.
func (o *owner) submit(token string, files io.Reader) outcome {
	return wallettest.Submit[outcome](o.page, token, files)
}

func (o *owner) awaitNotice(text string) pageNotice {
	o.t.Helper()
	var all []pageNotice
	await(o.t, "the notice "+text, func() bool {
		all = slices.DeleteFunc(o.state("").Notices, func(n pageNotice) bool { return !strings.Contains(n.Text, text) })
		return len(all) > 0
	})
	return all[0]
}
