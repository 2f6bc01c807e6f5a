//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
)

// depositTogether makes deposits at the same time, each for a mailbox of its own, and fails the
// test unless the relay accepts all of them.
func depositTogether(t *testing.T, r *relay, from string, deposits, size int) {
	t.Helper()
	packed := make([][]byte, deposits)
	for i := range packed {
		packed[i] = envelope(size, fmt.Sprint(from, " ", i), newWallet(t))
	}
	var g sync.WaitGroup
	for i, body := range packed {
		g.Go(func() {
			a, err := r.callFrom(from, http.MethodPost, "/api/v1/messages", body)
			if err != nil || a.Status != http.StatusOK {
				t.Errorf("deposit %d from %q: %d %s, %v", i, from, a.Status, a.Body, err)
			}
		})
	}
	g.Wait()
}

// The default memory has space for three such deposits.
func TestLargeDepositsWaitForMemory(t *testing.T) {
	t.Parallel()
	r := newRelay(t, "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.0/8")
	r.Run = []string{binary} // without the race detector, which needs memory too
	r.start(t)
	peak := peakDuring(t, r, func() {
		depositTogether(t, r, "", 8, 3<<20)            // from 127.0.0.1, as if behind a gateway
		depositTogether(t, r, "203.0.113.1", 5, 3<<20) // as much as the budget of a source allows
	})
	t.Logf("the relay used %.0f MiB at most", mebibytes(peak))
	if max := int64(112 << 20); peak > max {
		t.Errorf("the relay used %.0f MiB, want at most %.0f, the limit of its heap", mebibytes(peak), mebibytes(max))
	}
}

// A client that packs one envelope for a group posts it once per recipient.
func TestAGroupFitsIntoTheBudgets(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		from  string
		group int
	}{
		"from a public address": {"203.0.113.1", 25},
		"through a gateway":     {"", 45},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRelayWithBudgets(t)
			group := make([]wallet, tt.group)
			for i := range group {
				group[i] = newWallet(t)
			}
			packed := envelope(20_000, "to all of us", group...)
			for range group {
				wantType(t, r.mustCallFrom(t, tt.from, http.MethodPost, "/api/v1/messages", packed), http.StatusOK)
			}
			for i, w := range group {
				if ms, err := r.fetch(w); err != nil || len(ms) != 1 {
					t.Errorf("recipient %d: %d messages, %v; want 1", i, len(ms), err)
				}
			}
		})
	}
}
