//go:build slow

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// startRelayOnRedis starts a relay on the Redis server with this URL, which may be down.
func startRelayOnRedis(t testing.TB, url string, env ...string) *relay {
	t.Helper()
	r := newRelay(t, append([]string{"ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL=" + url}, env...)...)
	r.launch(t)
	return r
}

// wantRetryLater fails the test unless a deposit and /health are answered with 503 and Retry-After.
func wantRetryLater(t testing.TB, r *relay, w wallet) {
	t.Helper()
	a := r.post(t, "/api/v1/messages", packedType, string(envelope(800, "too early", w)))
	wantRefusal(t, a, http.StatusServiceUnavailable)
	if a.Header.Get("Retry-After") == "" {
		t.Errorf("the answer to a deposit has no Retry-After: %v", a.Header)
	}
	r.await(t, http.StatusServiceUnavailable)
}

// depositDuring deposits from several senders while f runs, whether the relay accepts that or not. The only other
// answer may be 503.
func depositDuring(t testing.TB, r *relay, l *ledger, w wallet, f func()) {
	t.Helper()
	redistest.Load(4, func(sender, n int) bool {
		body := envelope(800, fmt.Sprintf("envelope %d of sender %d", n, sender), w)
		l.posting(body, sender, n, w)
		ids, err := r.deposit(body)
		if refused, ok := errors.AsType[*refusal](err); ok && refused.Status == http.StatusServiceUnavailable {
			return true
		}
		if err == nil {
			err = l.posted(body, ids, w)
		}
		if err != nil {
			t.Error(err)
		}
		return err == nil
	}, f)
}

func TestRedisIsKilledUnderLoad(t *testing.T) {
	t.Parallel()
	s, w, l := redistest.New(t), newWallet(t), newLedger()
	r := startRelayOnRedis(t, s.URL)
	wantRetryLater(t, r, w)
	s.Start(t)
	const crashes = 10
	depositDuring(t, r, l, w, func() {
		for range crashes {
			r.await(t, http.StatusOK)
			before := l.count(kept)
			eventually(t, time.Minute, func() (bool, string) { return l.count(kept) > before+20, "the relay accepts no mail" })
			s.Kill(t)
			s.Start(t)
		}
		r.await(t, http.StatusOK)
	})
	acknowledged := l.count(kept)
	l.audit(t, r, w)
	t.Logf("%d acknowledged deposits survived %d crashes of Redis", acknowledged, crashes)
}

func TestRedisThatHangs(t *testing.T) {
	t.Parallel()
	s, w := redistest.New(t), newWallet(t)
	s.Start(t)
	r := startRelayOnRedis(t, s.URL)
	r.await(t, http.StatusOK)
	s.Signal(t, syscall.SIGSTOP)
	wantRetryLater(t, r, w)
	s.Signal(t, syscall.SIGCONT)
	r.await(t, http.StatusOK)
	wantDeposit(t, r, envelope(800, "later", w), http.StatusOK)
}
