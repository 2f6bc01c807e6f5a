//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// While the disk at home is full, no result can be saved, so that nothing may be handed over.
func TestWebhooksWaitForSpaceAtHome(t *testing.T) {
	t.Parallel()
	state := mountTmpfs(t)
	h, p, hooks := homeWithProgram(t, []string{"--state", state}, "full")
	h.deliver(t, hooks["full"], "before")
	p.await(t, "/full", http.StatusOK, 1)
	ballast := filepath.Join(state, "ballast")
	fill(t, ballast)
	for i := range 5 { // more than fits into the free pages of the file
		h.deliver(t, hooks["full"], fmt.Sprint(i, strings.Repeat("x", 500_000)))
	}
	eventually(t, time.Minute, func() (bool, string) {
		return strings.Contains(h.log.String(), `msg="deliveries stay at the relay" cause="the disk of`), h.log.String()
	})
	if got := len(p.calls("/full", 0)); got > 2 {
		t.Errorf("%d deliveries were handed over, want no second one whose result is not saved", got-1)
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	p.await(t, "/full", http.StatusOK, 6)
	h.drained(t)
	p.await(t, "/full", http.StatusOK, 6)
}

// The results go to the redo log, and the space that was set aside takes their commit.
func TestAPullThatIsKilledOnAFullDiskRepeatsNothing(t *testing.T) {
	t.Parallel()
	state := mountTmpfs(t)
	h, p, hooks := homeWithProgram(t, []string{"--state", state}, "full")
	sent := 0
	deliver := func(n int) {
		for range n {
			sent++
			h.deliver(t, hooks["full"], fmt.Sprint(sent, strings.Repeat("x", 2000)))
		}
		p.await(t, "/full", http.StatusOK, sent)
		h.drained(t)
	}
	accepted := func() int { return strings.Count(h.run(t, "hook", "log", "--json", "--state", state), `"accepted"`) }
	deliver(20)
	ballast := filepath.Join(state, "ballast")
	fill(t, ballast)
	deliver(1)
	countDown(t, time.Minute, func() (int, string) { return sent - accepted(), h.log.String() })
	h.kill(t)
	fill(t, ballast)
	if got := accepted(); got != sent {
		t.Errorf("the log has %d results on the full disk, want %d", got, sent)
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	h.start(t, hooks["full"])
	deliver(1)
}
