package e2e

import (
	"testing"
	"time"
)

// A sender repeats an envelope if the answer was lost. The answer must not tell it whether the
// first one was read.
func TestARepeatedEnvelopeIsStoredOnce(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	w := newWallet(t)
	packed := envelope(700, "hello", w)
	id := mustDeposit(t, r, packed)
	if again := mustDeposit(t, r, packed); again != id {
		t.Errorf("the repeated envelope has the id %s, want %s", again, id)
	}
	wantMail(t, r, w, string(packed))
	if n, err := r.remove(w, id); n != 1 || err != nil {
		t.Fatalf("removed %d, %v; want 1", n, err)
	}
	if again := mustDeposit(t, r, packed); again != id {
		t.Errorf("after the removal, the repeated envelope has the id %s, want %s", again, id)
	}
	wantMail(t, r, w)

	r.stop(t)
	r.start(t) // the relay remembers envelopes only while it runs
	mustDeposit(t, r, packed)
	wantMail(t, r, w, string(packed))
}

func TestARepeatedEnvelopeIsStoredAgainAfterItHasExpired(t *testing.T) {
	t.Parallel()
	r := startRelay(t, "ARCHON_DIDCOMM_MESSAGE_TTL_MS=100")
	packed := envelope(700, "hello", newWallet(t))
	id := mustDeposit(t, r, packed)
	time.Sleep(100 * time.Millisecond)
	if again := mustDeposit(t, r, packed); again == id {
		t.Error("the repeated envelope has the id of a message that has expired, and was not stored")
	}
}
