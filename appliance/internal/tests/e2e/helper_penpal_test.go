package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// penPal is a person who uses send and read.
type penPal struct {
	DID     did.ID
	home    string
	env     []string
	machine []string // the command that runs a program on the person's machine; nil is this one
}

// newPenPal returns a person without an identity, on a machine without a relay, Tor and a Gatekeeper.
func newPenPal(t testing.TB, env ...string) *penPal {
	t.Helper()
	p, closed := &penPal{home: t.TempDir()}, porttest.Reserved(t)
	p.env = append([]string{
		"HOME=" + p.home, "XDG_CONFIG_HOME=", "ARCHON_BIND_ADDRESS=127.0.0.1", "ARCHON_DIDCOMM_PORT=" + closed,
		"ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:" + closed, "ARCHON_GATEKEEPER_URL=http://127.0.0.1:" + closed,
		"HTTPS_PROXY=", "https_proxy=", "HTTP_PROXY=", "http_proxy=",
	}, env...)
	return p
}

// at makes the person's address.
func (p *penPal) at(t testing.TB, relay string, flags ...string) *penPal {
	t.Helper()
	p.DID = did.ID(strings.TrimSpace(p.must(t, append([]string{"identity", "new", "--relay", relay}, flags...)...)))
	return p
}

func (p *penPal) path(name string) string { return filepath.Join(p.home, ".config/holdmail", name) }

func (p *penPal) command(args ...string) *exec.Cmd {
	all := slices.Concat(p.machine, []string{tested}, args)
	cmd := exec.Command(all[0], all[1:]...)
	cmd.Dir, cmd.Env = p.home, append(os.Environ(), p.env...)
	return cmd
}

// outcomeOf runs a command, and returns what it has printed and its exit code.
func outcomeOf(t testing.TB, cmd *exec.Cmd) (stdout, stderr string, code int) {
	t.Helper()
	var out, wrong strings.Builder
	if cmd.Stderr = &wrong; cmd.Stdout == nil {
		cmd.Stdout = &out
	}
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatal(err)
	}
	return out.String(), wrong.String(), cmd.ProcessState.ExitCode()
}

func (p *penPal) must(t testing.TB, args ...string) string {
	t.Helper()
	stdout, stderr, code := outcomeOf(t, p.command(args...))
	if code != 0 {
		t.Fatalf("%.40q exits with %d: %s", args, code, stderr)
	}
	return stdout
}

// fails checks the exit code of a command, and that it gives its reason in one line.
func (p *penPal) fails(t testing.TB, code int, reason string, args ...string) {
	t.Helper()
	if _, stderr, got := outcomeOf(t, p.command(args...)); got != code || !strings.Contains(stderr, reason) || strings.Count(stderr, "\n") != 1 {
		t.Errorf("%.40q exits with %d and says %q, want %d and %q", args, got, stderr, code, reason)
	}
}

func (p *penPal) read(t testing.TB, flags ...string) (letters []opening.Message) {
	t.Helper()
	for line := range strings.Lines(p.must(t, append([]string{"read", "--json"}, flags...)...)) {
		var l opening.Message
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		letters = append(letters, l)
	}
	return letters
}

// reads checks the texts that read prints. That of an envelope that does not open is "?".
func (p *penPal) reads(t testing.TB, want string, flags ...string) []opening.Message {
	t.Helper()
	letters, texts := p.read(t, flags...), []string{}
	for _, l := range letters {
		if texts = append(texts, "?"); l.Text != nil {
			texts[len(texts)-1] = *l.Text
		}
	}
	if got := strings.Join(texts, ","); got != want {
		t.Fatalf("read %v prints %q, want %q: %+v", flags, got, want, letters)
	}
	return letters
}

func (p *penPal) secret(t testing.TB) didcrypt.Secret {
	t.Helper()
	i, err := identity.Open(p.path("identity.json"))
	if err != nil {
		t.Fatal(err)
	}
	return didcrypt.Secret{KeyID: i.KeyID(), Key: i.AgreementKey()}
}

// gets deposits a message for the person, as authcrypt if from has a key.
func (p *penPal) gets(t testing.TB, r *relay, m didcrypt.Message, from didcrypt.Secret) {
	t.Helper()
	party, err := p.DID.Party()
	if err != nil {
		t.Fatal(err)
	}
	packed, err := didcrypt.Anoncrypt(m, party)
	if from.Key != nil {
		packed, err = didcrypt.Authcrypt(m, from, party)
	}
	c, wrong := client.New(r.URL)
	if err := errors.Join(err, wrong); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Deposit(t.Context(), packed); err != nil {
		t.Fatal(err)
	}
}
