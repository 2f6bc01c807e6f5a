//go:build long

package e2e

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"
)

// event is something bad that happens during a round.
type event struct {
	name   string
	happen func(t testing.TB)
}

func (s *soak) events() []event {
	return []event{
		{"kills", s.kills},
		{"restarts", s.restarts},
		{"a power cut and a boot in 1970", func(t testing.TB) { s.powerCut(t, day(1970, 1, 1)) }},
		{"a power cut and a boot in 2060", func(t testing.TB) { s.powerCut(t, day(2060, 1, 1)) }},
		{"steps of the clock", s.steps},
		{"a full disk", s.fullDisk},
		{"a slow disk", s.slowDisk},
		{"a flood of strangers", s.strangers},
	}
}

// moment watches the relay for a random time of at most two seconds.
func (s *soak) moment(t testing.TB) {
	t.Helper()
	s.watch(t, time.Duration(s.rnd.Int64N(int64(2*time.Second))))
}

// start starts the relay, and keeps the log of the last process for the report of a failure.
func (s *soak) start(t testing.TB) {
	t.Helper()
	s.logs = append(s.logs[max(0, len(s.logs)-3):], s.relay.log.String())
	s.relay.start(t)
}

// kills kills the relay several times, once while it opens its file.
func (s *soak) kills(t testing.TB) {
	for range 3 {
		s.moment(t)
		s.relay.kill(t)
		s.relay.spawn(t)
		time.Sleep(time.Duration(s.rnd.Int64N(int64(50 * time.Millisecond))))
		s.relay.kill(t)
		s.start(t)
	}
}

func (s *soak) restarts(t testing.TB) {
	for range 2 {
		s.moment(t)
		s.relay.stop(t)
		s.start(t)
	}
}

// powerCut begins a new boot with a wrong clock. NTP corrects it later.
func (s *soak) powerCut(t testing.TB, now time.Time) {
	s.moment(t)
	s.relay.kill(t)
	s.clock.reboot(t, now)
	s.start(t)
	s.watch(t, 3*time.Second)
	s.clock.set(t, time.Now(), true)
}

// steps sets the clock to wrong times while the relay runs.
func (s *soak) steps(t testing.TB) {
	for _, now := range []time.Time{time.Now().AddDate(0, 0, 10), time.Now().Add(-time.Hour), day(1970, 1, 1)} {
		s.clock.set(t, now, false)
		s.moment(t)
	}
	s.clock.set(t, time.Now(), true)
}

// fullDisk fills the disk, and the free space inside the file of the relay with mail that nobody fetches. Removing it
// works on the full disk.
func (s *soak) fullDisk(t testing.TB) {
	other := filepath.Join(s.mount, "other program")
	fill(t, other)
	away := &diskRelay{relay: s.relay, ledger: newLedger()}
	for range 6 {
		away.wallets = append(away.wallets, newWallet(t))
	}
	away.depositUntilRefused(t, 900<<10)
	s.watch(t, 3*time.Second)
	held := away.audit(t)
	for _, w := range away.wallets {
		if len(held[w.DID]) > 0 {
			away.removeAll(t, w, held)
		}
	}
	if err := os.Remove(other); err != nil {
		t.Fatal(err)
	}
	s.relay.await(t, http.StatusOK)
}

// slowDisk makes each sync of the disk take 15 ms longer, as on an SD card. A tracer delays the system calls.
func (s *soak) slowDisk(t testing.TB) {
	fast := s.relay.Run
	s.relay.stop(t)
	s.relay.Run = append([]string{program(t, "strace"), "-D", "-f", "-qq", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
		"-e", "inject=fsync,fdatasync:delay_exit=15000"}, fast...)
	s.start(t)
	s.relay.Run = fast
	s.watch(t, 5*time.Second)
	s.relay.stop(t)
	s.start(t)
}

// strangers attacks the relay from many addresses.
func (s *soak) strangers(t testing.TB) {
	const length = 5 * time.Second
	ctx, stop := context.WithTimeout(t.Context(), length)
	defer stop()
	accepted := []string{"envelopes of the largest size", "spaced envelopes", "many recipients", "gzip that fits"} // these would fill the disk
	attack, until := &flood{relay: s.relay}, time.Now().Add(length)
	var g sync.WaitGroup
	defer g.Wait()
	for _, w := range attack.waves(t) {
		if slices.Contains(accepted, w.name) {
			continue
		}
		for range 4 {
			g.Go(func() {
				for ctx.Err() == nil {
					attack.send(w, until)
				}
			})
		}
	}
	s.watch(t, length)
}
