//go:build slow

package redis_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// peers returns a relay's connection to the others on a server.
func peers(t *testing.T, s *redistest.Server) *redis.Peers {
	t.Helper()
	store, err := redis.Open(redis.Options{Options: storagetest.Options(clock.System{}), URL: s.URL, CopyBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	return store.Peers()
}

// run runs the connection until the test ends.
func run(t *testing.T, p *redis.Peers) {
	ctx, cancel := context.WithCancel(t.Context())
	var g sync.WaitGroup
	g.Go(func() { p.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		g.Wait()
	})
}

// tellUntilHeard repeats a message until it arrives.
func tellUntilHeard(t *testing.T, from *redis.Peers, text string, heard <-chan string) {
	t.Helper()
	for range 3000 {
		from.Tell("topic", []byte(text))
		select {
		case got := <-heard:
			if got == text {
				return
			}
		case <-time.After(10 * time.Millisecond):
		}
	}
	t.Fatalf("the message %.20q has not arrived", text)
}

func TestPeersHearEachOther(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	a, b := peers(t, s), peers(t, s)
	heard := make(chan string, 10_000)
	a.Hear("topic", func([]byte) { t.Error("a relay hears itself") })
	b.Hear("topic", func(text []byte) { heard <- string(text) })
	run(t, a)
	run(t, b)
	tellUntilHeard(t, a, "", heard)
	tellUntilHeard(t, a, "hello", heard)
	tellUntilHeard(t, a, strings.Repeat("long", 1<<20), heard)
	s.Kill(t)
	s.Start(t)
	tellUntilHeard(t, a, "after a restart", heard)
}

// A client gets its challenges from one relay and uses them at another.
func TestUsedChallengesDoNotCountAtTheRelayThatIssuedThem(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	open := func() *redis.Store {
		store, err := redis.Open(redis.Options{Options: storagetest.Options(clock.System{}), URL: s.URL, CopyBytes: 1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { store.Close() })
		return store
	}
	first, second, heard := open(), open(), make(chan string, 10_000)
	first.Peers().Hear("topic", func(text []byte) { heard <- string(text) })
	run(t, first.Peers())
	run(t, second.Peers())
	tellUntilHeard(t, second.Peers(), "hello", heard)
	a, b := first.Challenges(), second.Challenges()
	client := quota.Limit{Name: "client", Max: 30}
	used := 0
	for range 3000 {
		text := rand.Text()
		err := a.Issue(t.Context(), text, client)
		if errors.Is(err, storage.ErrTooManyChallenges) { // the messages are on their way
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if live, err := b.Consume(t.Context(), text); !live || err != nil {
			t.Fatalf("Consume = %v, %v; want true", live, err)
		}
		if used++; used == 100 {
			return
		}
	}
	t.Errorf("the client got %d challenges, although it used each one", used)
}

func TestOneRelayHasALock(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	a, b := peers(t, s), peers(t, s)
	hold := func(p *redis.Peers, d time.Duration, want bool) {
		t.Helper()
		if held, err := p.Hold(t.Context(), "lock", d); held != want || err != nil {
			t.Errorf("Hold = %v, %v; want %v", held, err, want)
		}
	}
	hold(a, time.Hour, true)
	hold(b, time.Hour, false)
	hold(a, time.Hour, true)
	if err := b.Release(t.Context(), "lock"); err != nil { // does nothing
		t.Error(err)
	}
	hold(b, time.Hour, false)
	if err := a.Release(t.Context(), "lock"); err != nil {
		t.Error(err)
	}
	hold(b, time.Millisecond, true)
	time.Sleep(2 * time.Millisecond)
	hold(a, time.Hour, true)
}

func TestRelayWithoutPeers(t *testing.T) {
	t.Parallel()
	var p *redis.Peers
	p.Hear("topic", func([]byte) {})
	p.Tell("topic", nil)
	p.Run(t.Context())
	if held, err := p.Hold(t.Context(), "lock", time.Second); !held || err != nil {
		t.Errorf("Hold = %v, %v; want true", held, err)
	}
	if err := p.Release(t.Context(), "lock"); err != nil {
		t.Error(err)
	}
}

func TestRelaysTakeTurns(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	a, b := peers(t, s), peers(t, s)
	wait, done, err := a.TakeTurn(t.Context(), "ann", 0, time.Hour)
	if wait != 0 || done || err != nil {
		t.Errorf("the first turn: %v, %v, %v", wait, done, err)
	}
	wait, done, err = b.TakeTurn(t.Context(), "ann", time.Minute, time.Hour)
	if !done || err != nil {
		t.Errorf("for an event before the last turn: %v, %v, %v; want done", wait, done, err)
	}
	time.Sleep(2 * time.Millisecond) // the event must come after the turn
	wait, done, err = b.TakeTurn(t.Context(), "ann", 0, time.Hour)
	if wait < 59*time.Minute || wait > time.Hour || done || err != nil {
		t.Errorf("for a new event: %v, %v, %v; want almost an hour", wait, done, err)
	}
	if wait, done, err = b.TakeTurn(t.Context(), "bob", 0, time.Hour); wait != 0 || done || err != nil {
		t.Errorf("for another name: %v, %v, %v", wait, done, err)
	}
	if wait, done, err = b.TakeTurn(t.Context(), "ann", 0, time.Millisecond); wait != 0 || done || err != nil {
		t.Errorf("after the interval: %v, %v, %v", wait, done, err)
	}
}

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

func TestPeersAnnounceNothingFromBeforeARestart(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	a := peers(t, s)
	a.Tell("outdated", nil)
	s.Kill(t)
	s.Start(t)
	b, c, heard := peers(t, s), peers(t, s), make(chan string, 10_000)
	b.Hear("outdated", func([]byte) { t.Error("a write that may be lost is announced") })
	b.Hear("topic", func(text []byte) { heard <- string(text) })
	run(t, b)
	run(t, c)
	tellUntilHeard(t, c, "b listens", heard)
	run(t, a)
	tellUntilHeard(t, a, "new", heard)
}
