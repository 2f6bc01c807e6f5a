package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"testing"
	"time"
)

// waitingFetch is a fetch that waits for mail.
type waitingFetch struct {
	leave  context.CancelFunc
	answer chan error // nil for a 200
	got    pickup
}

// wait starts a fetch from address that waits for the longest time allowed.
func (r *relay) wait(t testing.TB, address string, w wallet) *waitingFetch {
	t.Helper()
	ctx, leave := context.WithCancel(t.Context())
	l := &waitingFetch{leave: leave, answer: make(chan error, 1)}
	body := w.proofWith(challenge(t, r), extra{"wait": 60})
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.URL+"/api/v1/messages/fetch", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Forwarded-For", address)
	go func() {
		a, err := r.do(req)
		if err == nil {
			err = json.Unmarshal(a.Body, &l.got)
		}
		l.answer <- err
	}()
	return l
}

// answered reports whether the fetch has been answered.
func (l *waitingFetch) answered() bool { return len(l.answer) > 0 }

// startWaits starts a waiting fetch for each wallet and returns once all of them wait.
// Their number must be the limit for this address: the relay answers one more at
// once.
func (r *relay) startWaits(t testing.TB, address string, wallets ...wallet) []*waitingFetch {
	t.Helper()
	all := make([]*waitingFetch, len(wallets))
	eventually(t, time.Minute, func() (bool, string) {
		for i, w := range wallets {
			if all[i] == nil || all[i].answered() { // canWait took its place
				all[i] = r.wait(t, address, w)
			}
		}
		return !r.canWait(t, address), "there is still a place"
	})
	return all
}

func TestDepositWakesWaitingFetches(t *testing.T) {
	t.Parallel()
	for _, engine := range engines() {
		r, ann, bob := startRelay(t, "ARCHON_DIDCOMM_DB="+engine, "HOLDMAIL_MAX_WAITERS=3"), newWallet(t), newWallet(t)
		waits := r.startWaits(t, "", ann, ann, bob)
		id := mustDeposit(t, r, envelope(300, "mail", ann))
		for _, l := range waits[:2] {
			if err := <-l.answer; err != nil || len(l.got.Messages) != 1 || l.got.Messages[0].ID != id {
				t.Errorf("%s: %v, %+v; want the message", engine, err, l.got)
			}
		}
		if bobs := waits[2]; bobs.answered() {
			t.Errorf("%s: ann's message woke bob: %+v", engine, bobs.got)
		}
	}
}

// Each fetch gets an empty list. The relay does not cut its connection.
func TestStopAnswersWaitingFetchesAtOnce(t *testing.T) {
	t.Parallel()
	r, w := startRelay(t, "HOLDMAIL_MAX_WAITERS=2"), newWallet(t)
	waits := r.startWaits(t, "", w, w)
	r.stop(t)
	for _, l := range waits {
		if err := <-l.answer; err != nil || l.got.Messages == nil || len(l.got.Messages) != 0 {
			t.Errorf("a wait ended with %v, %+v; want an empty list", err, l.got)
		}
	}
}

// The relay notices that a client has closed its connection while its fetch waits.
func TestWaitOfAClosedConnectionIsFreed(t *testing.T) {
	t.Parallel()
	r := startRelay(t, "HOLDMAIL_MAX_WAITERS=1")
	l := r.startWaits(t, "", newWallet(t))[0]
	l.leave()
	<-l.answer
	eventually(t, 30*time.Second, func() (bool, string) { return r.canWait(t, ""), "the place is taken still" })
}

func TestWaitsOfOneSourceAreATenthOfAll(t *testing.T) {
	t.Parallel()
	r := startRelayWithBudgets(t, "HOLDMAIL_MAX_WAITERS=10")
	l := r.startWaits(t, "203.0.113.1", newWallet(t))[0]
	if !r.canWait(t, "203.0.113.2") {
		t.Error("another source may not wait")
	}
	if l.answered() {
		t.Error("the first was answered")
	}
}
