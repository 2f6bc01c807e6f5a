package guide

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

const onionName = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"

// fake is a machine on which commands change only its fields.
type fake struct {
	t          testing.TB
	state      state            // without Config
	settings   []string         // as NAME=VALUE
	outside    []config.Setting // those among them that the relay has from its flags or its environment
	failures   []string         // each makes the next command with that prefix fail
	before     func(c command)
	ran        []string
	owners     []string // the lines of the list
	onTerminal bool
	isolated   bool     // it gets no connection to the public URL
	checked    []string // the URLs that CheckEndpoint has called
	out        strings.Builder
}

func newFake(t testing.TB, settings ...string) *fake {
	f := &fake{t: t, settings: settings, state: state{userName: "ann", hasTimer: true, freeBytes: 10 << 30}}
	f.state.running.Addresses = []status.Address{{Kind: status.LocalNetwork, URL: "http://192.168.1.5:4236/didcomm"}}
	return f
}

func (f *fake) State(context.Context) (s state, err error) {
	s = f.state
	s.Config, _, err = config.Load(config.NewFlags(), append([]string{"HOLDMAIL_DATA=/data"}, f.settings...))
	s.Settings = slices.Clone(f.outside)
	for _, setting := range f.settings {
		name, value, _ := strings.Cut(setting, "=")
		s.Settings = append(s.Settings, config.Setting{Name: name, Value: value, From: "the file"})
	}
	return s, err
}

func (f *fake) Connects(context.Context, string) bool { return !f.isolated }

// CheckEndpoint fails for a URL with the word typo.
func (f *fake) CheckEndpoint(_ context.Context, s state) doctor.Finding {
	f.checked = append(f.checked, s.PublicURL)
	if strings.Contains(s.PublicURL, "typo") {
		return doctor.Finding{Text: "no such name", Do: "correct the URL"}
	}
	return doctor.Finding{Text: "the relay answers"}
}

func (f *fake) Line(c command) string {
	if c.asUser {
		return "holdmail " + strings.Join(c.args, " ")
	}
	return "sudo holdmail " + strings.Join(c.args, " ")
}

func (f *fake) Run(_ context.Context, c command) error {
	if !strings.HasSuffix(f.out.String(), "$ "+f.Line(c)+"\n\n") {
		f.t.Errorf("%s runs without having been shown", f.Line(c))
	}
	if f.before != nil {
		f.before(c)
	}
	line := strings.Join(c.args, " ")
	f.ran = append(f.ran, line)
	if len(f.failures) > 0 && strings.HasPrefix(line, f.failures[0]) {
		f.failures = f.failures[1:]
		return errFailed
	}
	if len(c.args) > 1 {
		f.apply(c.args[0]+" "+c.args[1], c.args[2:])
	}
	return nil
}

func (f *fake) apply(name string, args []string) {
	switch name {
	case "config set":
		f.settings = append(f.settings, args...)
	case "config unset":
		f.settings = slices.DeleteFunc(f.settings, func(setting string) bool {
			name, _, _ := strings.Cut(setting, "=")
			return slices.Contains(args, name)
		})
	case "tor --write":
		f.settings = append(f.settings, "HOLDMAIL_ONION_NAME="+onionName)
	case "setup --https":
		f.settings = append(f.settings, "HOLDMAIL_ACME_DOMAIN="+args[0], "HOLDMAIL_ACME_ACCEPT_TERMS=yes", "HOLDMAIL_PUBLIC_URL=")
	case "setup --alerts":
		f.settings = append(f.settings, "HOLDMAIL_ALERT_URL="+args[0])
	case "setup --backups":
		f.state.nightly.Folder, f.state.nightly.Keys = args[0], make([]wholebackup.PublicKey, 1)
	case "setup --close":
		f.allow(strings.Split(args[0], ",")...)
		f.state.closed = true
	case "mailbox allow":
		f.allow(args...)
	case "identity new", "identity import":
		f.createIdentity(args[1])
	}
}

// allow adds a line for each owner. A later line of an owner has the URL, and a name counts on any line.
func (f *fake) allow(args ...string) {
	if len(args) == 3 && strings.HasPrefix(args[1], "--") {
		for i, line := range f.owners { // a name moves
			f.owners[i] = strings.TrimSuffix(line, " #/to/"+args[2])
		}
		args = []string{args[0] + map[string]string{"--name": " #/to/", "--notify": " "}[args[1]] + args[2]}
	}
	for _, line := range args {
		if strings.HasPrefix(line, "did:") { // the fake has no contacts
			f.owners = append(f.owners, line)
		}
	}
	list, err := owners.Parse([]byte(strings.Join(f.owners, "\n")))
	if err != nil {
		f.t.Fatal(err)
	}
	f.settings, f.state.list = append(f.settings, "HOLDMAIL_MAILBOXES=/data/owners"), list
}

func (f *fake) createIdentity(relay string) {
	created := wallettest.NewAddress(f.t, relay)
	if f.state.identity.id != "" {
		f.state.earlier = append(f.state.earlier, savedIdentity{file: fmt.Sprintf("identity-old-%d.json", len(f.state.earlier)+1), id: f.state.identity.id})
	}
	f.state.identity = savedIdentity{file: "identity.json", id: created.DID(), hasPhrase: true}
}

// converse runs the dialogue.
func (f *fake) converse(ctx context.Context, in io.Reader) error {
	f.ran = nil
	f.out.Reset()
	d := dialogue{machine: f, in: bufio.NewReader(in), out: &f.out, onTerminal: f.onTerminal}
	return d.run(ctx)
}

// short replaces the user's DIDs in text with ME and OLD.
func (f *fake) short(text string) string {
	for _, old := range f.state.earlier {
		text = strings.ReplaceAll(text, string(old.id), "OLD")
	}
	if f.state.identity.id == "" {
		return text
	}
	return strings.ReplaceAll(text, string(f.state.identity.id), "ME")
}

// typed returns input with a line for each of the answers, between which stands |.
func typed(answers string) *strings.Reader {
	return strings.NewReader(strings.ReplaceAll(answers, "|", "\n") + "\n")
}
