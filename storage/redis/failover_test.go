//go:build slow

package redis_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func openURL(t testing.TB, url string) storagetest.Engine {
	return open(t, &redistest.Server{URL: url}, storagetest.Options(clock.System{}))
}

// eventually waits until add succeeds, for a busy machine too.
func eventually(t testing.TB, add func() error) {
	t.Helper()
	err := add()
	for begin := time.Now(); err != nil; err = add() {
		if time.Since(begin) > 2*time.Minute {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func TestFailoverUnderLoad(t *testing.T) {
	t.Parallel()
	for name, signal := range map[string]syscall.Signal{"crash": syscall.SIGKILL, "hang": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := redistest.StartGroupOf(t, "redis-server", 2)
			e := openURL(t, g.URL)
			add := func(text string) error {
				_, err := e.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte(text)})
				return err
			}
			var kept []string
			for i := range 200 {
				kept = append(kept, fmt.Sprint("before ", i))
				eventually(t, func() error { return add(kept[i]) })
			}
			load := func(sender, n int) bool {
				_ = add(fmt.Sprint("load ", sender, " ", n)) // some must fail
				return true
			}
			redistest.Load(8, load, func() {
				g.Servers[0].Signal(t, signal)
				eventually(t, func() error { return add("after") })
			})
			_, envelopes := mail(t, e, "ann")
			envelopes = slices.Compact(envelopes) // a deposit that a slow replica has confirmed too late is there twice
			if !slices.Contains(envelopes, "after") || !slices.Equal(envelopes[:len(kept)], kept) {
				t.Errorf("after the failover the mailbox has %q", envelopes)
			}
			if signal == syscall.SIGSTOP { // the old master comes back and becomes a replica
				g.Servers[0].Signal(t, syscall.SIGCONT)
				redistest.WaitFor(t, "the old master is none", func() bool { return g.Servers[0].Says("role:slave") })
				eventually(t, func() error { return add("later") })
			}
		})
	}
}

// A connection to a master that becomes a replica stays open if the replication is set by hand.
func TestMailIsNeverWrittenToAReplica(t *testing.T) {
	t.Parallel()
	g := redistest.StartGroup(t).Patient(t)
	e := openURL(t, g.URL)
	eventually(t, func() error { return addTo(t, e.Mail, "first") })
	old := openURL(t, g.Servers[0].URL) // without Sentinels
	deposit(t, old, "second", "ann")
	for _, p := range g.Sentinels {
		p.Do(t, "SENTINEL", "RESET", "mail") // they must not interfere
	}
	g.Servers[1].Do(t, "REPLICAOF", "NO", "ONE")
	g.Servers[0].Do(t, "REPLICAOF", "127.0.0.1", g.Ports[1])
	if _, err := old.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}}); !errors.Is(err, storage.ErrUnavailable) || !strings.Contains(err.Error(), "replica") {
		t.Errorf("Add to a replica: %v; want %v", err, storage.ErrUnavailable)
	}
	if err := old.Mail.Ready(t.Context()); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("Ready with a replica: %v; want %v", err, storage.ErrUnavailable)
	}
}

func TestOneSentinelIsEnough(t *testing.T) {
	t.Parallel()
	g := redistest.StartGroup(t)
	g.Sentinels[0].Signal(t, syscall.SIGSTOP)
	g.Sentinels[1].Kill(t)
	s := openWaiting(t, g.URL, 0)
	eventually(t, func() error { return addTo(t, s.Mailbox(), "mail") })
	awaitWarnings(t, s, "cannot be used", 2)
	if _, err := redis.Open(redis.Options{URL: strings.Replace(g.URL, "#mail", "", 1)}); err == nil || !strings.Contains(err.Error(), "#MASTER") {
		t.Errorf("Open without the name of the master: %v", err)
	}
}
