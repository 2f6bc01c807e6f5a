package e2e

import (
	"errors"
	"net/http"
	"testing"
)

// An orderly stop keeps unspent challenges. A crash may lose them. A spent
// challenge never works again.
func TestChallengeWorksOnceAcrossRestarts(t *testing.T) {
	t.Parallel()
	w := newWallet(t)
	r := startRelay(t)

	live, spent := challenge(t, r), challenge(t, r)
	mustAcceptChallenge(t, r, w, spent)
	r.stop(t)
	r.start(t)
	mustRefuseChallenge(t, r, w, spent)
	mustAcceptChallenge(t, r, w, live)
	r.kill(t)
	r.start(t)
	mustRefuseChallenge(t, r, w, live) // stopped, started, spent, killed, started

	live = challenge(t, r)
	for range 2 {
		r.stop(t)
		r.start(t)
	}
	mustAcceptChallenge(t, r, w, live) // kept over two orderly restarts

	live = challenge(t, r)
	r.stop(t)
	r.start(t)
	r.kill(t)
	r.start(t)
	mustRefuseChallenge(t, r, w, live) // a stop keeps it, and the crash after it does not
}

// A network of several sources holds at most four times the share of one.
func TestChallengesOfOneSourceAreATenthOfAll(t *testing.T) {
	t.Parallel()
	r := startRelayWithBudgets(t, "ARCHON_DIDCOMM_MAX_CHALLENGES=20")
	ask := func(address string, want int) {
		t.Helper()
		if a := r.mustCallFrom(t, address, http.MethodGet, "/api/v1/challenge", nil); a.Status != want {
			t.Errorf("a challenge for %s: %d %s, want %d", address, a.Status, a.Body, want)
		}
	}
	for _, address := range []string{"203.0.113.1", "2001:db8::1", "2001:db8:0:1::1", "2001:db8:0:2::1", "2001:db8:0:3::1"} {
		ask(address, http.StatusOK)
		ask(address, http.StatusOK)
		ask(address, http.StatusTooManyRequests)
	}
	ask("2001:db8:0:4::1", http.StatusTooManyRequests) // the same /48
	ask("2001:db8:1::1", http.StatusOK)
	for range 20 - 11 {
		challenge(t, r) // calls without a source may hold the rest
	}
	ask("203.0.113.2", http.StatusTooManyRequests)
}

// mustAcceptChallenge spends a challenge that must work.
func mustAcceptChallenge(t testing.TB, r *relay, w wallet, challenge string) {
	t.Helper()
	if _, err := r.fetchWith(w, challenge); err != nil {
		t.Errorf("a live challenge was refused: %v", err)
	}
}

// mustRefuseChallenge tries a challenge that must not work.
func mustRefuseChallenge(t testing.TB, r *relay, w wallet, challenge string) {
	t.Helper()
	var no *refusal
	if _, err := r.fetchWith(w, challenge); !errors.As(err, &no) || no.Status != http.StatusUnauthorized {
		t.Errorf("a dead challenge was answered with %v, want 401", err)
	}
}
