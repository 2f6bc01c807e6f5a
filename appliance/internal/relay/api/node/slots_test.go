package node

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/ratelimit/quota"
)

// hold acquires a slot and returns its context and how long that took.
func hold(t testing.TB, s *slots, client string) (ctx context.Context, release func(), waited time.Duration) {
	t.Helper()
	start := time.Now()
	ctx, release, err := s.acquire(t.Context(), []quota.Limit{{Name: client, Max: 2}})
	if err != nil {
		t.Fatalf("%s: %v after %v", client, err, time.Since(start))
	}
	return ctx, release, time.Since(start)
}

func TestSlowCallsMakeWayAfterTheirTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlots(3)
		oldest, release, _ := hold(t, s, "ann")
		defer release()
		second, release, _ := hold(t, s, "ann")
		defer release()
		third, release, _ := hold(t, s, "bob")
		defer release()
		_, release, waited := hold(t, s, "cid")
		defer release()
		if waited != turn || context.Cause(oldest) != errBusy || second.Err() != nil || third.Err() != nil {
			t.Errorf("after %v: %v, %v, %v; want only the oldest call ended, after %v", waited, context.Cause(oldest), second.Err(), third.Err(), turn)
		}
	})
}

func TestACallAboveTheLimitOfItsClientEndsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlots(3)
		first, release, _ := hold(t, s, "ann")
		defer release()
		_, release, _ = hold(t, s, "ann")
		defer release()
		_, release, _ = hold(t, s, "bob")
		defer release()
		start := time.Now()
		if _, _, err := s.acquire(t.Context(), []quota.Limit{{Name: "ann", Max: 2}}); !errors.Is(err, errBusy) || time.Since(start) != maxWait || first.Err() != nil {
			t.Errorf("%v after %v, and the first call has %v; want errBusy after %v", err, time.Since(start), first.Err(), maxWait)
		}
	})
}

func TestSlotsAreFreeAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlots(2)
		for range 50 {
			go func() {
				ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
				defer cancel()
				if ctx, release, err := s.acquire(ctx, []quota.Limit{{Name: "ann", Max: 2}}); err == nil {
					<-ctx.Done()
					release()
				}
			}()
		}
		synctest.Wait()
		s.mu.Lock()
		if len(s.running) != 2 || len(s.waiting) != 2 {
			t.Errorf("%d calls run and %d wait, want 2 and 2", len(s.running), len(s.waiting))
		}
		s.mu.Unlock()
		time.Sleep(time.Minute)
		synctest.Wait()
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.running)+len(s.waiting)+len(s.inUse)+len(s.queued) != 0 {
			t.Errorf("afterwards %d calls run, %d wait; in use %v, queued %v", len(s.running), len(s.waiting), s.inUse, s.queued)
		}
	})
}
