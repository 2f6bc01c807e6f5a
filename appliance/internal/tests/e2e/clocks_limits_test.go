//go:build slow

package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A spent budget refills with the time that passes, whatever the clock shows.
func TestWrongClocksLeaveBudgetsAlone(t *testing.T) {
	t.Parallel()
	const ann = "203.0.113.1"
	r, clock := newBoard(t, "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.1",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=4", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400")
	r.start(t)
	ask := func() answer { return r.mustCallFrom(t, ann, http.MethodGet, "/api/v1/didcomm-endpoint", nil) }
	for range 4 {
		wantType(t, ask(), http.StatusOK)
	}
	for _, now := range []time.Time{time.Now().AddDate(0, 0, 10), day(1970, 1, 1), day(2060, 1, 1), time.Now().Add(-time.Hour)} {
		clock.set(t, now, false)
		wantOverBudget(t, ask())
	}
}

// A delivery stays leased to the home computer when the clock is set.
func TestWrongClocksLeaveLeasesAlone(t *testing.T) {
	t.Parallel()
	h := pairedHome(t, nil)
	clock := moveToBoard(t, h.relay)
	h.relay.start(t)
	path := h.addHook(t, "door")
	h.register(t, path)
	h.deliver(t, path, "ring")
	end := time.Now().Add(time.Minute)
	if n := h.lease(t); n != 1 {
		t.Fatalf("%d deliveries were leased, want 1", n)
	}
	for _, now := range []time.Time{time.Now().AddDate(0, 0, 10), day(1970, 1, 1), day(2060, 1, 1), time.Now().Add(-time.Hour)} {
		clock.set(t, now, false)
		if n := h.lease(t); n != 0 && time.Now().Before(end) {
			t.Errorf("at %v the delivery was leased again", now)
		}
	}
}

// A board that has never known the time cannot date webhooks until a home computer polls. The sender is told to try again.
func TestWebhooksNeedAClockThatWasSet(t *testing.T) {
	t.Parallel()
	h := newHomeComputer(t)
	moveToBoard(t, h.relay).reboot(t, day(1970, 1, 1))
	h.relay.start(t)
	path := h.addHook(t, "door")
	h.register(t, path)
	if a := h.deliver(t, path, "ring"); a.Status != http.StatusServiceUnavailable || a.Header.Get("Retry-After") == "" {
		t.Errorf("in 1970: %d %s, want 503 with Retry-After", a.Status, a.Body)
	}
	pullOnce := func() { h.run(t, "pull", "--once", "--relay", h.relay.URL, "--to", h.receiver.URL) }
	pullOnce()
	h.deliver(t, path, "ring")
	pullOnce()
	h.receiver.await(t, 1)
}

// register registers a hook as "holdmail pull" does.
func (h *homeComputer) register(t testing.TB, path string) {
	t.Helper()
	body := fmt.Sprintf(`{"hooks":["%x"]}`, sha256.Sum256([]byte(strings.TrimPrefix(path, "/hooks/"))))
	a := h.relay.send(t, request{http.MethodPut, "/relay/v1/hooks", header("Authorization", "Bearer "+h.token(t)), body})
	if a.Status != http.StatusNoContent {
		t.Fatalf("registering a hook: %d %s", a.Status, a.Body)
	}
}

// lease leases the deliveries that are free, and returns their number.
func (h *homeComputer) lease(t testing.TB) int {
	t.Helper()
	a := h.relay.send(t, request{http.MethodGet, "/relay/v1/next?wait=0", header("Authorization", "Bearer "+h.token(t)), ""})
	var got struct{ Deliveries []struct{ ID string } }
	if err := json.Unmarshal(a.Body, &got); err != nil {
		t.Fatalf("leasing deliveries: %d %s, %v", a.Status, a.Body, err)
	}
	return len(got.Deliveries)
}
