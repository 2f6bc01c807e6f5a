//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckRestoreAndMigrateCountEachKindOfRecord(t *testing.T) {
	t.Parallel()
	home := pairedHome(t, nil, withOpenPayload)
	r, restored := home.relay, newRelay(t)
	r.Env = append(r.Env, publicURL)
	r.start(t)
	hooks := &poweredRelay{relay: r, token: home.token(t)}
	hooks.register(t, 5)
	if a := r.post(t, "/hooks/"+hooks.hooks[0], "text/plain", "ring"); a.Status != http.StatusOK {
		t.Fatalf("the webhook got %d %s", a.Status, a.Body)
	}
	bob := newWallet(t)
	r.setRules(t, bob, ofDID(bob), 1, rule("ads", reject(1)))
	ann := withCacheAt(t, r)
	set, _ := ann.chunks(3, 100)
	r.mustRelay(t, "staged", set[:2]...)
	r.mustRelay(t, "accepted", ann.envelope(100, nil))
	backup := filepath.Join(t.TempDir(), "backup")
	mustRun(t, r.command("backup", backup))

	counts := map[string]int{
		"webhook deliveries": 1, "registered webhooks": 5, "delivery policies": 1, "notes on mail to send on": 0,
		"OpenPayload DIDs": 1, "OpenPayload personas": 0, "OpenPayload messages and chunk sets": 2, "OpenPayload envelopes and chunks": 3,
	}
	wantCounts(t, mustRun(t, r.command("check")), "\n%s: %d\n", counts)
	wantCounts(t, mustRun(t, r.command("check", backup)), "\n%s: %d\n", counts)
	wantCounts(t, mustRun(t, restored.command("restore", backup)), "\n%s in the backup: %d\n", counts)
	server := startRedis(t)
	for _, places := range [][2]string{{restored.Dir, server.URL}, {restored.Dir, server.URL}, {server.URL, t.TempDir()}} {
		out := mustRun(t, restored.command("migrate", "--from", places[0], "--to", places[1]))
		wantCounts(t, strings.ReplaceAll(out, ", ", "\n"), "\n%s: %d\n", counts)
	}
}

func wantCounts(t testing.TB, out, format string, counts map[string]int) {
	t.Helper()
	for name, n := range counts {
		if line := fmt.Sprintf(format, name, n); !strings.Contains(out, line) {
			t.Errorf("the output lacks %q:\n%s", line, out)
		}
	}
}
