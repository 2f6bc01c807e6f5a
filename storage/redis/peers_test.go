//go:build slow

package redis_test

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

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
