//go:build slow

package redis_test

import (
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// charge returns a charge to a bucket that refills in ten hours, so that a slow test changes little.
func charge(source string, spent, wanted time.Duration) ratelimit.Charge {
	return ratelimit.Charge{Budget: "read:source", Source: netip.MustParsePrefix(source), Window: 10 * time.Hour, Spent: spent, Wanted: wanted}
}

func TestBudgetsOfSeveralRelays(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	a, b := peers(t, s), peers(t, s)
	const ann, bob = "203.0.113.1/32", "2001:db8::/64"
	for _, step := range []struct {
		what    string
		charges []ratelimit.Charge
		granted bool
		left    []int // hours until each bucket is full
	}{
		{"spends", []ratelimit.Charge{charge(ann, 2*time.Hour, 3*time.Hour)}, true, []int{2}},
		{"wants more than there is", []ratelimit.Charge{charge(ann, 0, 6*time.Hour)}, false, []int{5}},
		{"wants something from two buckets, and one has too little", []ratelimit.Charge{charge(bob, 0, 6*time.Hour), charge(ann, 0, 6*time.Hour)}, false, []int{0, 5}},
		{"wants the rest", []ratelimit.Charge{charge(ann, 0, 5*time.Hour), charge(bob, 0, time.Hour)}, true, []int{5, 0}},
		{"gives something back", []ratelimit.Charge{charge(ann, -4*time.Hour, 0)}, true, []int{6}},
		{"has spent more than there was", []ratelimit.Charge{charge(ann, 8*time.Hour, 0)}, false, []int{14}},
		{"has spent far too much", []ratelimit.Charge{charge(ann, 100*time.Hour, 0)}, false, []int{20}},
		{"gives back more than was spent", []ratelimit.Charge{charge(ann, -100*time.Hour, 0)}, true, []int{0}},
	} {
		got := a.Spend(t.Context(), step.charges)
		if got == nil {
			t.Fatalf("a relay %s: no answer", step.what)
		}
		for i, hours := range step.left {
			if wrong := got.UntilFull[i] - time.Duration(hours)*time.Hour; wrong.Abs() > time.Hour/2 || got.Granted != step.granted {
				t.Errorf("a relay %s: %+v; want %v and %v hours", step.what, got, step.granted, step.left)
			}
		}
		a, b = b, a
	}
}

func TestBudgetIsExactForChargesAtTheSameTime(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	a, b := peers(t, s), peers(t, s)
	var granted atomic.Int64
	var g sync.WaitGroup
	for range 32 {
		for _, relay := range []ratelimit.Counter{a, b} {
			g.Go(func() {
				if answer := relay.Spend(t.Context(), []ratelimit.Charge{charge("203.0.113.1/32", 0, time.Hour)}); answer == nil {
					t.Error("no answer")
				} else if answer.Granted {
					granted.Add(1)
				}
			})
		}
	}
	g.Wait()
	if granted.Load() != 10 {
		t.Errorf("%d hours were granted, want 10", granted.Load())
	}
}

func TestBudgetsExpireAndNameNoClient(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	p := peers(t, s)
	p.Spend(t.Context(), []ratelimit.Charge{charge("203.0.113.1/32", 0, time.Hour)})
	keys := s.Do(t, "KEYS", "holdmail:budget:*").([]any)
	if len(keys) != 1 {
		t.Fatalf("there are %d keys, want 1", len(keys))
	}
	key := string(keys[0].([]byte))
	if hash, ok := strings.CutPrefix(key, "holdmail:budget:read:source:"); !ok || len(hash) != 6 {
		t.Errorf("the key is %s, want one with 6 digits of a hash", key)
	}
	if ttl := s.Do(t, "TTL", key).(int64); ttl < 1800 || ttl > 3600 {
		t.Errorf("the key expires in %d s, want an hour", ttl)
	}
}

func TestBudgetsWithoutAServer(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	p := peers(t, s)
	spend := func(works bool) {
		t.Helper()
		if a := p.Spend(t.Context(), []ratelimit.Charge{charge("203.0.113.1/32", 0, 0)}); a != nil != works {
			t.Errorf("Spend = %+v", a)
		}
	}
	spend(true)
	s.Kill(t)
	spend(false)
	s.Start(t)
	spend(true)
}
