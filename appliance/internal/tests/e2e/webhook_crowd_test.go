//go:build long

package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Two hundred senders deliver 1 MiB each at the same time. All succeed if they retry
// when told to, and the relay stays below its default memory limit.
// The time limit only ends a test that makes no progress.
func TestTwoHundredLargeWebhooksAreKept(t *testing.T) {
	const senders, limit = 200, 3 * time.Minute
	h := newHomeComputer(t, "HOLDMAIL_HOOK_MAX_BYTES=536870912", "HOLDMAIL_HOOK_ADDRESS_BYTES=536870912")
	h.relay.Run = []string{binary} // without the race detector, which needs memory too
	h.relay.start(t)
	path := h.addHook(t, "crowd")
	h.start(t, path)
	h.stop(t)

	began := time.Now()
	var refused int
	peak := peakDuring(t, h.relay, func() { refused = sendAtOnce(t, h.relay, path, senders, limit) })
	t.Logf("%d MiB kept in %v, %d refusals, peak %.0f MiB", senders, time.Since(began).Round(time.Millisecond), refused, mebibytes(peak))
	if peak > floodMemory {
		t.Errorf("the relay took %.0f MiB, want %d at most", mebibytes(peak), floodMemory>>20)
	}
	h.spawn(t)
	sums := map[string]bool{}
	for _, got := range h.receiver.await(t, senders) {
		sums[got.SHA256] = true
	}
	for i := range senders {
		if sum := sha256.Sum256(random(i, 1<<20)); !sums[hex.EncodeToString(sum[:])] {
			t.Errorf("the body of sender %d did not come", i)
		}
	}
}

// sendAtOnce delivers 1 MiB from each sender at the same time, and returns how
// often the relay told one to retry.
func sendAtOnce(t *testing.T, r *relay, path string, senders int, limit time.Duration) (refused int) {
	t.Helper()
	var (
		g        sync.WaitGroup
		mu       sync.Mutex // guards refused
		began    = time.Now()
		progress atomic.Int64 // when the last sender got through, since began
	)
	for i := range senders {
		g.Go(func() {
			for body := random(i, 1<<20); ; {
				a, err := r.call(http.MethodPost, path, "application/octet-stream", body)
				if err == nil && a.Status == http.StatusOK {
					progress.Store(int64(time.Since(began)))
					return
				}
				if time.Since(began)-time.Duration(progress.Load()) > limit {
					t.Errorf("sender %d: nobody got through within %v: %d %s, %v", i, limit, a.Status, a.Body, err)
					return
				}
				// A sender that is refused while it still sends may get an error
				// before it reads the answer.
				after, _ := strconv.Atoi(a.Header.Get("Retry-After"))
				if err == nil && (a.Status != http.StatusServiceUnavailable || after < 1) {
					t.Errorf("sender %d is answered %d %s, Retry-After %q", i, a.Status, a.Body, a.Header.Get("Retry-After"))
					return
				}
				mu.Lock()
				refused++
				mu.Unlock()
				<-time.After(time.Duration(max(after, 1)) * time.Second) // as told
			}
		})
	}
	g.Wait()
	return refused
}
