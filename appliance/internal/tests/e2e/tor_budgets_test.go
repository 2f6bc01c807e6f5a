//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Each circuit of a real Tor has its own budget, also when relays deliver through
// the same Tor.
func TestTorCircuitsHaveTheirOwnBudgets(t *testing.T) {
	t.Parallel()
	const size = 1000 // bytes
	far := startTorMailbox(t, "HOLDMAIL_RATE_LIMIT=on", "ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=3",
		"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=3000", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400")
	far.awaitFrom(t, far.tor.Socks)

	ann, bob := far.clientThrough(t, far.tor.Socks, "ann"), far.clientThrough(t, far.tor.Socks, "bob")
	for range 3 {
		ann.wantChallenge(t)
	}
	wantOverBudget(t, ann.mustCallFrom(t, "", http.MethodGet, "/api/v1/challenge", nil))
	again := far.clientThrough(t, far.tor.Socks, "ann") // by another connection
	wantOverBudget(t, again.mustCallFrom(t, "", http.MethodGet, "/api/v1/challenge", nil))
	for range 3 {
		bob.wantChallenge(t)
	}

	// Relays that deliver through the same Tor have separate budgets too.
	w := newWallet(t)
	one, other := startRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+far.tor.Socks), startRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+far.tor.Socks)
	deliver := func(r *relay, n int) answer {
		t.Helper()
		return r.deliver(t, w, far.tor.url(), envelope(size, fmt.Sprint(n), w))
	}
	for n := range 3 {
		wantType(t, deliver(one, n), http.StatusOK)
	}
	a := deliver(one, 3)
	if said := wantRefusal(t, a, http.StatusBadGateway); !strings.HasSuffix(said, ".onion failed: 429") || a.Header.Get("Retry-After") == "" {
		t.Errorf("%q, Retry-After %q", said, a.Header.Get("Retry-After"))
	}
	for n := range 3 {
		wantType(t, deliver(other, 10+n), http.StatusOK)
	}
}

// Many circuits together spend the budget for Tor, and none of the budget for other
// clients.
func TestFloodThroughTorLeavesOtherBudgetsAlone(t *testing.T) {
	t.Parallel()
	const (
		circuits, each = 6, 5
		size           = 1000            // bytes
		onion          = 20 * size       // may come by Tor
		clearnet       = 2 * each * size // may come by clearnet
	)
	far := startTorMailbox(t, "HOLDMAIL_RATE_LIMIT=on", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400",
		fmt.Sprint("HOLDMAIL_ONION_DEPOSIT_GLOBAL_BYTES=", onion), fmt.Sprint("ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=", clearnet),
		fmt.Sprint("ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=", each*size))
	far.awaitFrom(t, far.tor.Socks)
	w := newWallet(t)
	var kept, refused atomic.Int64
	var flood sync.WaitGroup
	for circuit := range circuits {
		client := far.clientThrough(t, far.tor.Socks, fmt.Sprint("caller ", circuit))
		flood.Go(func() {
			for n := range each {
				switch a, err := client.call(http.MethodPost, "/api/v1/messages", "", envelope(size, fmt.Sprint(circuit, "-", n), w)); {
				case err != nil:
					t.Error(err)
				case a.Status == http.StatusOK:
					kept.Add(1)
				case a.Status == http.StatusTooManyRequests:
					refused.Add(1)
				default:
					t.Errorf("%d %s", a.Status, a.Body)
				}
			}
		})
	}
	deposit := func(n int) answer {
		t.Helper()
		return far.mustCallFrom(t, "", http.MethodPost, "/api/v1/messages", envelope(size, fmt.Sprint("clearnet-", n), w))
	}
	for n := range each { // meanwhile
		wantType(t, deposit(n), http.StatusOK)
	}
	flood.Wait()
	for n := range each { // and after it
		wantType(t, deposit(each+n), http.StatusOK)
	}
	wantOverBudget(t, deposit(2*each))
	mail, err := far.fetch(w)
	n := kept.Load()
	if err != nil || len(mail) != int(n)+2*each {
		t.Errorf("the mailbox holds %d messages (%v), want %d", len(mail), err, n+2*each)
	}
	// A quarter of the budget is reserved for circuits that spend little.
	if n < onion/size*3/4 || n > onion/size || refused.Load() != circuits*each-n {
		t.Errorf("%d envelopes of the flood were kept and %d refused; want %d to %d kept of %d", n, refused.Load(), onion/size*3/4, onion/size, circuits*each)
	}
}
