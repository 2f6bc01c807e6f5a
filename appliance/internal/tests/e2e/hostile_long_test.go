//go:build long

package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// sendSlowly sends a byte every few seconds, and never ends.
func sendSlowly(w http.ResponseWriter, r *http.Request) {
	for r.Context().Err() == nil {
		io.WriteString(w, " ")
		http.NewResponseController(w).Flush()
		select {
		case <-time.After(3 * time.Second):
		case <-r.Context().Done():
		}
	}
}

// The relay has a minute, or half a minute for webhooks, for 1 KiB per second. Its answer never ends,
// so each command must give up by itself. The tests of package client check when, with a simulated clock.
func TestTricklingAnswersAreAborted(t *testing.T) {
	t.Parallel()
	url := hostileRelay(t, sendSlowly, sendSlowly)
	u := newUser(t)
	for _, args := range [][]string{
		{"deposit", url}, {"fetch", url}, {"fetch", url, "--out", "mail"}, {"selftest", url}, {"pull", "--once", "--relay", url, "--to", "http://" + porttest.Closed(t)}, {"doctor", "--relay", url},
	} {
		t.Run(strings.Join(args[:1], " "), func(t *testing.T) {
			t.Parallel()
			out, code := u.run(t, args...)
			if code == 0 {
				t.Errorf("exit code 0, want a failure: %s", out)
			}
		})
	}
}
