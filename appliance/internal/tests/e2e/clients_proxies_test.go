//go:build slow

package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// The relay has the settings of docs/proxy.md, and the proxy has the configuration there. Only the
// domain and the ports are replaced.

func TestClientsBehindNginx(t *testing.T) {
	t.Parallel()
	wantOwnBudgets(t, func(port, dir string) (*exec.Cmd, string) {
		return nginx(t, port, dir, "", examples(t, "proxy.md", "nginx"))
	})
}

func TestClientsBehindCaddy(t *testing.T) {
	t.Parallel()
	wantOwnBudgets(t, func(port, dir string) (*exec.Cmd, string) {
		return caddy(t, port, dir, examples(t, "proxy.md", "Caddy"))
	})
}

// wantOwnBudgets starts a proxy in front of a relay, and checks that each client has a budget of its
// own, and can deposit the largest envelope. The function proxy returns the command and the
// configuration, which is then in the file proxy.conf of dir.
func wantOwnBudgets(t *testing.T, proxy func(port, dir string) (*exec.Cmd, string)) {
	n := newNetwork(t)
	address(t, n.relay, "203.0.113.1/24")
	address(t, n.relay, "192.168.9.1/24")
	for _, client := range []string{"203.0.113.7/24", "203.0.113.8/24", "192.168.9.7/24"} {
		address(t, n.clients, client)
	}
	r := newRelay(t, slices.Concat(settings(examples(t, "proxy.md", "Set up the relay")), []string{"HOLDMAIL_RATE_LIMIT=on",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=2", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600"})...)
	inside := []string{"ip", "netns", "exec", n.relay}
	r.Run = slices.Concat(inside, r.Run)
	r.spawn(t)

	port, dir := porttest.Reserved(t), t.TempDir()
	program, text := proxy(port, dir)
	text = strings.ReplaceAll(text, "127.0.0.1:4236", strings.TrimPrefix(r.URL, "http://"))
	if err := os.WriteFile(filepath.Join(dir, "proxy.conf"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	front := process{command: func() *exec.Cmd {
		cmd := exec.Command(inside[0], slices.Concat(inside[1:], program.Args)...)
		cmd.Env = program.Env
		return cmd
	}}
	front.spawn(t)
	r.URL, r.client = "http://192.168.9.1:"+port, n.client("192.168.9.7") // a private address has no budget
	r.await(t, http.StatusOK)

	r.URL = "http://203.0.113.1:" + port
	for _, client := range []string{"203.0.113.7", "203.0.113.8"} {
		r.client = n.client(client)
		for range 2 {
			if _, err := r.challenge(); err != nil {
				t.Errorf("from %s: %v\n%s\n%s", client, err, r.log, front.log)
			}
		}
		a := r.send(t, request{http.MethodGet, "/api/v1/challenge", header("X-Forwarded-For", "203.0.113.99"), ""})
		if a.Status != http.StatusTooManyRequests {
			t.Errorf("from %s, which pretends to be another client: status %d, want 429 because its budget is spent", client, a.Status)
		}
	}
	if _, err := r.deposit(envelope(5<<20, "large", newWallet(t))); err != nil {
		t.Errorf("the largest envelope: %v\n%s\n%s", err, r.log, front.log)
	}
	if strings.Contains(r.log.String(), "WARN") {
		t.Errorf("the relay warns of something:\n%s", r.log)
	}
}
