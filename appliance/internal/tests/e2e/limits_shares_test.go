//go:build slow

package e2e

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// TestOneSourceCannotFillTheStore lets one address deposit until it is refused. Other addresses
// can still deposit, and a restart does not give it more.
func TestOneSourceCannotFillTheStore(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	address(t, n.relay, "203.0.113.1/24")
	for _, client := range []string{"203.0.113.7", "203.0.113.8", "203.0.113.9", "203.0.113.10"} {
		address(t, n.clients, client+"/24")
	}
	r := newRelay(t, "ARCHON_BIND_ADDRESS=0.0.0.0", "HOLDMAIL_MAX_MESSAGES=80", "HOLDMAIL_MAX_RECIPIENT_MESSAGES=80", "HOLDMAIL_MAX_RECIPIENTS=1")
	r.Run = slices.Concat([]string{"ip", "netns", "exec", n.relay}, r.Run)
	r.URL = "http://203.0.113.1" + r.URL[strings.LastIndex(r.URL, ":"):]
	r.client = n.client("203.0.113.7")
	r.start(t)

	fromAddress := func(client string) bool {
		t.Helper()
		r.client = n.client(client)
		_, err := r.deposit(envelope(400, "tiny", newWallet(t)))
		var no *refusal
		if err != nil && (!errors.As(err, &no) || no.Status != http.StatusTooManyRequests) {
			t.Fatalf("from %s: %v", client, err)
		}
		return err == nil
	}
	kept := 0
	for fromAddress("203.0.113.7") {
		kept++
	}
	if kept != 10 {
		t.Errorf("one source holds %d of 80 messages; want an eighth", kept)
	}
	r.kill(t)
	r.launch(t)
	if fromAddress("203.0.113.7") {
		t.Error("after a crash the source has space again")
	}
	others := 0
	for _, client := range []string{"203.0.113.8", "203.0.113.9", "203.0.113.10"} {
		if fromAddress(client) {
			others++
		}
	}
	if others < 2 { // one in a thousand shares its part with the first
		t.Errorf("%d of 3 other sources can deposit", others)
	}
	r.await(t, http.StatusOK) // it is ready for everyone else
}

// The last quarter of the store is reserved for owners who use the relay. /health says when it is all
// that is left.
func TestHealthSaysThatMailIsRefused(t *testing.T) {
	t.Parallel()
	r := startRelay(t, "HOLDMAIL_MAX_MESSAGES=20", "HOLDMAIL_MAX_RECIPIENT_MESSAGES=20", "HOLDMAIL_MAX_RECIPIENTS=1")
	health := func() answer { return r.send(t, request{Method: http.MethodGet, Path: "/health"}) }
	for range 15 {
		wantJSON(t, health(), `{"ready":true}`)
		mustDeposit(t, r, envelope(400, "tiny", newWallet(t)))
	}
	mustBeOverCap(t, r, envelope(400, "tiny", newWallet(t)))
	wantJSON(t, health(), `{"ready":true,"reason":"storage is full, except for mailboxes that are in use"}`)
}
