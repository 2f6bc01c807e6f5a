package sendcmd

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

// user has an identity, its mail and contacts.
type user struct {
	MessageFlags
	self *identity.Identity
}

func newUser(t *testing.T) (u user) {
	u.self, u.Identity = wallettest.SavedIdentity(t, "http://127.0.0.1:1/didcomm")
	u.Contacts = filepath.Join(t.TempDir(), "contacts")
	return u
}

// friend is a recipient whose relay opens what it gets.
type friend struct {
	*identity.Identity
	got chan didcrypt.Message
}

// meet returns a new friend, and adds or changes the contact.
func (u user) meet(t *testing.T, name string) *friend {
	f := &friend{got: make(chan didcrypt.Message, 8)}
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		envelope, _ := io.ReadAll(r.Body)
		opened, err := didcrypt.Open(envelope, wallet.SecretsOf(f.Identity), did.ID.Party)
		wallettest.WantError(t, err, "")
		f.got <- opened.Message
		w.WriteHeader(http.StatusAccepted)
	}))
	t.Cleanup(relay.Close)
	f.Identity = wallettest.NewAddress(t, relay.URL+"/didcomm")
	wallettest.WantError(t, contacts.Replace(u.Contacts, contacts.Contact{Name: name, DID: f.DID(), Private: true}), "")
	return f
}

// receive gives the user a message from a friend, as a read that has shown it. Without isProved it only claims its sender.
func (u user) receive(t *testing.T, from *friend, id string, isProved bool) {
	t.Helper()
	to, err := u.self.DID().Party()
	m := didcrypt.Basic(from.DID(), to.ID, "hello", time.Now())
	m.ID = id
	envelope, packErr := didcrypt.Anoncrypt(m, to)
	if isProved {
		envelope, packErr = didcrypt.Authcrypt(m, wallet.SecretsOf(from.Identity)[0], to)
	}
	mail, _ := u.Inbox()
	store := mail.Store()
	wallettest.WantError(t, cmp.Or(err, packErr, store.Save(client.Message{Envelope: string(envelope)}), store.Sync()), "")
	wallettest.WantError(t, mail.ShowNew(t.Context(), func(inbox.Entry) error { return nil }), "")
}

// run runs a command line of send or reply with the user's files.
func (u user) run(t *testing.T, args ...string) error {
	t.Helper()
	line, err := ReadLine(args, func(flag string) bool { return flag != "--again" })
	wallettest.WantError(t, err, "")
	var commands struct {
		Send  Send  `cmd:""`
		Reply Reply `cmd:""`
	}
	_, err = kong.Must(&commands, kong.Vars{"folder": ""}).Parse(line.Words)
	wallettest.WantError(t, err, "")
	u.SetLine(line)
	if args[0] == "reply" {
		u.Attach = commands.Reply.Attach
		return Reply{commands.Reply.Number, commands.Reply.Text, u.MessageFlags}.Run(t.Context())
	}
	u.Attach = commands.Send.Attach
	return Send{commands.Send.To, commands.Send.Text, u.MessageFlags}.Run(t.Context())
}

func TestAnAmbiguousTextSendsNothing(t *testing.T) {
	u := newUser(t)
	ann, ben := u.meet(t, "ann"), u.meet(t, "ben")
	u.receive(t, ann, "1", true)
	t.Chdir(tree(t, "a.pdf", "b.pdf"))
	for _, tt := range []struct{ line, input, text, err string }{
		{line: "send ann hello", text: "hello"},
		{line: "send ann a.pdf --again", err: "run: holdmail send ann --again --attach a.pdf"},
		{line: "send ann a.pdf --attach b.pdf", err: "run: holdmail send ann --attach b.pdf --attach a.pdf"},
		{line: "reply 1 a.pdf", err: "run: holdmail reply 1 --attach a.pdf"},
		{line: "send ann a.pdf --", err: "run: holdmail send ann --attach a.pdf " + terminal.ShellWord("--")},
		{line: "send ann -- a.pdf", text: "a.pdf"},
		{line: "send -- ann b.pdf", text: "b.pdf"},
		{line: "send ann ben", text: "ben"},
		{line: "send ann ben", input: "hello", err: "one recipient"},
		{line: "send ann " + string(ben.DID()), input: "hello", err: "first: holdmail send ann"},
		{line: "send ann -- ben", input: "hello", text: "ben"},
		{line: "send ann ann", input: "hello", text: "ann"},
		{line: "reply 1 ben", input: "hello", text: "ben"},
		{line: "send ann --attach a.pdf", input: "the list"},
		{line: "send ann - --attach a.pdf", input: "hello", text: "hello"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			setStdin(t, tt.input)
			wallettest.WantError(t, u.run(t, strings.Fields(tt.line)...), tt.err)
			if isSent := len(ann.got) > 0; isSent != (tt.err == "") {
				t.Fatalf("ann has got %d messages", len(ann.got))
			} else if isSent {
				if got, _ := (<-ann.got).Text(); got != tt.text {
					t.Errorf("ann has got %q, want %q", got, tt.text)
				}
			}
		})
	}
}

func TestANameWithoutQuotesSendsNothingToAnotherContact(t *testing.T) {
	u := newUser(t)
	ann, lee := u.meet(t, "ann"), u.meet(t, "Ann Lee")
	u.Attach = []string{wallettest.WriteFile(t, "contract.pdf", "secret")}
	wallettest.WantError(t, Send{"ann", new("Lee"), u.MessageFlags}.Run(t.Context()), "put the name in quotes")
	if got := len(ann.got) + len(lee.got); got != 0 {
		t.Errorf("%d messages have arrived, want none", got)
	}
}

func TestCommandLinesOfSend(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"send ann hi --retry 24h --via relay.example", ""},
		{"send ann hi --attach - --name a.tar", ""},
		{"send ann --attach - --attach a --attach -", "only once"},
		{"send ann - --attach -", "both the text and a file"},
		{"send ann --attach a --name b", "--name needs"},
		{"send ann --attach - --name=", "--name: want"},
		{"send ann --attach - --name a/b", "--name: want"},
		{"send ann hi --retry 25h", "--retry"},
		{"send ann hi --via 0.0.0.0:4236", "--via: that is a listen address"},
		{"send ann hi --socks 9050", "--socks"},
		{"send ann hi --gatekeeper localhost:4224", "--gatekeeper"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			_, err := wallettest.Parse[struct {
				Send Send `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}

func TestAnAnonymousReplyNamesNoThread(t *testing.T) {
	u := newUser(t)
	ben := u.meet(t, "ben")
	u.receive(t, ben, "1", true)
	u.Anonymous = true
	wallettest.Printed(t, func() error { return Reply{1, new("guess who"), u.MessageFlags}.Run(t.Context()) })
	if got := <-ben.got; got.Thread != "" || got.From != "" {
		t.Errorf("the reply has the thread %q and the sender %q, want neither", got.Thread, got.From)
	}
}

func TestAReplyNeedsAProvedAndPresentSender(t *testing.T) {
	u := newUser(t)
	ben := u.meet(t, "Uncle Ben")
	u.receive(t, ben, "1", false)
	u.receive(t, ben, "2", true)
	next := u.meet(t, "Uncle Ben")
	wallettest.WantError(t, Reply{1, new("yes"), u.MessageFlags}.Run(t.Context()), "not proved")
	wallettest.WantError(t, Reply{2, new("yes"), u.MessageFlags}.Run(t.Context()), "holdmail send ")
	wallettest.WantError(t, Reply{3, new("yes"), u.MessageFlags}.Run(t.Context()), "no message has the number 3")
	if got := len(ben.got) + len(next.got); got != 0 {
		t.Errorf("%d replies were sent, want none", got)
	}
}

func TestOutboxEitherSendsOrCancels(t *testing.T) {
	_, err := wallettest.Parse[Outbox](t, "--send --cancel all")
	wallettest.WantError(t, err, "either --send or --cancel")
}
