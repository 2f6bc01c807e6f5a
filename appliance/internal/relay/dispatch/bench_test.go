//go:build slow

package dispatch

import (
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// BenchmarkGrowthOutbox shows what a backlog for a relay that is down costs: the processor time of this process and the
// notes that are read, for one retry, for one report, and for each of the first copies when that relay returns.
func BenchmarkGrowthOutbox(b *testing.B) {
	for _, engine := range []string{"file", "redis"} {
		for _, owners := range []int{1, 60} {
			for _, copies := range []int{600, 6000} {
				b.Run(fmt.Sprintf("%s/mailboxes=%d/copies=%d", engine, owners, copies), func(b *testing.B) { benchmarkOutbox(b, engine, owners, copies) })
			}
		}
	}
}

func benchmarkOutbox(b *testing.B, engine string, owners, copies int) {
	w, network, reads := newWorld(b), new(switched), new(atomic.Int64)
	if w.open(); engine == "redis" {
		server := redistest.New(b, "--appendonly", "no")
		server.Start(b)
		w = newSharing(w, server, time.Minute).world
	}
	o := w.service.Options
	fillOutbox(b, o.Store, owners, copies)
	o.Store, o.Sender, o.Directory, o.Peers = counted{o.Store, reads}, network, hosts{w}, nil
	s := New(o)
	r := newRunner(s)
	// scan does what Run does for one scan, without waiting, until this many copies are sent.
	scan := func(enough int64) {
		r.scanAll(b.Context())
		for q := r.take(); q != nil; q = r.take() {
			if r.workers++; network.sent.Load() < enough {
				s.work(b.Context(), q)
			}
			r.end(q)
		}
	}
	start := processorTime(b)
	begin := func() {
		reads.Store(0)
		start = processorTime(b)
	}
	end := func(what string, count int64) {
		b.ReportMetric(float64((processorTime(b)-start).Microseconds())/float64(count), "µs/"+what)
		b.ReportMetric(float64(reads.Load())/float64(count), "notes/"+what)
		begin()
	}
	const retries, drained = 10, 500
	scan(1)
	begin()
	for b.Loop() {
		wantFigures(b, s, int64(copies), 0)
	}
	end("report", int64(b.N))
	for range retries {
		s.delays = newDelays(time.Hour)
		scan(1)
		scan(1) // finds out when the next try is due
	}
	end("retry", retries)
	network.up.Store(true)
	for s.delays = newDelays(time.Hour); network.sent.Load() < drained; {
		scan(drained)
	}
	end("copy", network.sent.Load())
}

// fillOutbox stores copies for a relay, for some owners in turns.
func fillOutbox(t testing.TB, store Store, owners, copies int) {
	t.Helper()
	p := newPlan(copyTo("friend.example"), 0, asListed, isHere, anywhere)
	p.advance()
	p.storeHere()
	var all []storage.Envelope
	for i := range copies {
		name := fmt.Sprint(ann, i%owners)
		all = append(all, storage.Envelope{Recipients: []string{mailbox.OutboxOf(name)}, Body: []byte("x"), Note: job{Mailbox: name, Plan: p}.encode()})
	}
	for some := range slices.Chunk(all, 200) {
		if _, err := store.(mailbox.Store).AddAll(t.Context(), some); err != nil {
			t.Fatal(err)
		}
	}
}

func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
