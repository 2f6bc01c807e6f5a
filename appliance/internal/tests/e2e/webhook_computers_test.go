package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// sharedRelay returns home computers that are paired with one relay, which has the settings env and runs. Each has the
// hook that is returned with it. They hand their deliveries to a program that keeps the bodies in received.
func sharedRelay(t *testing.T, n int, received *sync.Map, env ...string) (all []*homeComputer, hooks []string) {
	t.Helper()
	program := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			received.Store(string(body), true)
		}
	}))
	t.Cleanup(program.Close)
	var codes []string
	for i := range n {
		h := pairedHome(t, nil, env...)
		codes = append(codes, setupCode(t, h.run(t, "pair", "--show")))
		hooks = append(hooks, h.addHook(t, fmt.Sprint("hook", i)))
		h.receiver = &receiver{URL: program.URL}
		if i > 0 {
			h.relay, h.Public = all[0].relay, all[0].Public
		}
		all = append(all, h)
	}
	r := all[0].relay
	r.Env = append(r.Env, "CONCH_RELAY_SETUP="+strings.Join(codes, ", "))
	r.start(t)
	return all, hooks
}

// One home computer is away and its queue is full, and another gets more than its budget allows. The third one notices
// nothing of both.
func TestAHomeComputerNoticesNothingOfOthers(t *testing.T) {
	t.Parallel()
	const queue, rate = 20, 50
	var received sync.Map
	all, hooks := sharedRelay(t, 3, &received, "HOLDMAIL_RATE_LIMIT=on", fmt.Sprintf("HOLDMAIL_HOOK_RATE=%d", rate), fmt.Sprintf("HOLDMAIL_HOOK_RATE_PER_ADDRESS=%d", rate),
		fmt.Sprintf("HOLDMAIL_HOOK_MAX_DELIVERIES=%d", queue), fmt.Sprintf("HOLDMAIL_HOOK_ADDRESS_DELIVERIES=%d", queue))
	away, flooded, third := all[0], all[1], all[2]
	for i, h := range all {
		h.start(t, hooks[i])
	}
	away.stop(t)
	for i := range queue + 1 {
		want := http.StatusOK
		if i == queue {
			want = http.StatusServiceUnavailable
		}
		if a := away.deliver(t, hooks[0], fmt.Sprint("waits ", i)); a.Status != want {
			t.Fatalf("delivery %d for the computer that is away: %d %s, want %d", i, a.Status, a.Body, want)
		}
	}

	stop := make(chan struct{})
	var flood sync.WaitGroup
	var sent, refused atomic.Int64
	for range 2 {
		flood.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				if a, err := flooded.relay.call(http.MethodPost, hooks[1], "", []byte("flood")); err == nil && a.Status == http.StatusTooManyRequests {
					refused.Add(1)
				}
				sent.Add(1)
			}
		})
	}
	countDown(t, time.Minute, func() (int, string) { // the budget refills while a slow board spends it
		if refused.Load() > 0 {
			return 0, ""
		}
		return max(1, 20*rate-int(sent.Load())), "the flood stays within the budget"
	})
	for i := range rate / 2 {
		text := fmt.Sprint("event ", i)
		if a := third.deliver(t, hooks[2], text); a.Status != http.StatusOK {
			t.Errorf("%s for the third computer: %d %s, want 200", text, a.Status, a.Body)
		}
		eventually(t, time.Minute, func() (bool, string) {
			_, ok := received.Load(text)
			return ok, text + " does not arrive at the third computer"
		})
	}
	close(stop)
	flood.Wait()
	if depth := away.depth(t); depth != queue {
		t.Errorf("%d deliveries wait for the computer that is away, want %d", depth, queue)
	}
	away.start(t)
	away.drained(t)
}
