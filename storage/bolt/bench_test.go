package bolt

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/clock"
)

// benchStore opens a store with caps that no benchmark reaches.
func benchStore(b testing.TB) *Store {
	b.Helper()
	s, err := Open(filepath.Join(b.TempDir(), "holdmail.db"), Options{
		Caps:         storage.Caps{RecipientBytes: 8 << 30, TotalBytes: 8 << 30, RecipientMessages: 1 << 30, TotalMessages: 1 << 30, Challenges: 1},
		MessageTTL:   time.Hour,
		ChallengeTTL: time.Minute,
		Hooks:        storage.HookCaps{Deliveries: 1 << 30, Bytes: 8 << 30, HookDeliveries: 1 << 30, HookBytes: 8 << 30},
		HookTTL:      time.Hour,
		Clock:        clock.System{}})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { s.Close() })
	return s
}

func (s *Store) mustAdd(b testing.TB, body []byte, to ...string) []string {
	b.Helper()
	ids, err := s.Mailbox().Add(b.Context(), storage.Envelope{Recipients: to, Body: body})
	if err != nil {
		b.Fatal(err)
	}
	return ids
}

// hold deposits n messages of size bytes into so many mailboxes, from 256 goroutines.
func (s *Store) hold(b testing.TB, n, size, mailboxes int) {
	b.Helper()
	body := bytes.Repeat([]byte("x"), size)
	var next atomic.Int64
	var g sync.WaitGroup
	for range 256 {
		g.Go(func() {
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				if _, err := s.Mailbox().Add(b.Context(), storage.Envelope{Recipients: []string{fmt.Sprint("mailbox ", i%mailboxes)}, Body: body}); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	g.Wait()
}

// syncTime measures how long one fdatasync takes after one page is written.
func syncTime(b testing.TB) time.Duration {
	b.Helper()
	f, err := os.Create(filepath.Join(b.TempDir(), "f"))
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	if err := unix.Fallocate(int(f.Fd()), 0, 0, 1<<20); err != nil {
		b.Fatal(err)
	}
	const n = 300
	page := make([]byte, 4096)
	var took time.Duration
	for i := range n {
		if _, err := f.WriteAt(page, int64(i%200)*4096); err != nil {
			b.Fatal(err)
		}
		start := time.Now()
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			b.Fatal(err)
		}
		took += time.Since(start)
	}
	return took / n
}

// BenchmarkOneSender compares a deposit of 1 KiB with a plain db.Update that puts the same
// bytes. Both are measured in turns.
func BenchmarkOneSender(b *testing.B) {
	s, body := benchStore(b), make([]byte, 1024)
	plain, err := bbolt.Open(filepath.Join(b.TempDir(), "plain.db"), 0o600, nil)
	if err != nil {
		b.Fatal(err)
	}
	defer plain.Close()
	if err := plain.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte("plain")); return err }); err != nil {
		b.Fatal(err)
	}
	var ours, theirs time.Duration
	for b.Loop() {
		start := time.Now()
		s.mustAdd(b, body, "ann")
		ours += time.Since(start)
		start = time.Now()
		err := plain.Update(func(tx *bbolt.Tx) error {
			bucket := tx.Bucket([]byte("plain"))
			n, _ := bucket.NextSequence()
			return bucket.Put(format.SequenceKey(n), body)
		})
		theirs += time.Since(start)
		if err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(ours.Microseconds())/float64(b.N), "deposit-µs")
	b.ReportMetric(float64(theirs.Microseconds())/float64(b.N), "update-µs")
	b.ReportMetric(100*float64(theirs)/float64(ours), "%-of-update")
	b.ReportMetric(float64(syncTime(b).Microseconds()), "fdatasync-µs")
}

// BenchmarkManySenders has 64 concurrent senders.
func BenchmarkManySenders(b *testing.B) {
	for _, size := range []int{600, 1024} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			s, body := benchStore(b), make([]byte, size)
			f := syncTime(b)
			b.SetParallelism(64 / max(1, maxProcs()))
			written := wchar(b)
			var sender atomic.Int64
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				recipient := fmt.Sprint("ann", sender.Add(1))
				for pb.Next() {
					s.mustAdd(b, body, recipient)
				}
			})
			b.StopTimer()
			f = (f + syncTime(b)) / 2
			rate := float64(b.N) / b.Elapsed().Seconds()
			b.ReportMetric(rate, "deposits/s")
			b.ReportMetric(100*rate*2*f.Seconds()/64, "%-of-64/2f")
			b.ReportMetric(float64(wchar(b)-written)/float64(b.N), "wchar/op")
			b.ReportMetric(float64(f.Microseconds()), "fdatasync-µs")
		})
	}
}

// BenchmarkWritten measures how many bytes a deposit and an acknowledgement write.
func BenchmarkWritten(b *testing.B) {
	deposits := func(prepare func(*Store), size int, to ...string) func(*testing.B) {
		return func(b *testing.B) {
			s, body := benchStore(b), make([]byte, size)
			prepare(s)
			written := wchar(b)
			for i := 0; b.Loop(); i++ {
				s.mustAdd(b, body, to...)
			}
			b.ReportMetric(float64(wchar(b)-written)/float64(b.N), "wchar/op")
			b.ReportMetric(float64(wchar(b)-written)/float64(b.N)/float64(size), "times-size")
		}
	}
	empty := func(*Store) {}
	b.Run("600 B, few held", deposits(empty, 600, "ann"))
	b.Run("600 B, after a drained burst of 400 MiB", func(b *testing.B) {
		deposits(func(s *Store) {
			s.hold(b, 400, 1<<20, 10)
			s.drain(b, 10)
		}, 600, "ann")(b)
	})
	b.Run("600 B, 100000 held in 1000 mailboxes", func(b *testing.B) {
		deposits(func(s *Store) { s.hold(b, 100_000, 600, 1000) }, 600, "mailbox 500")(b)
	})
	b.Run("64 KiB", deposits(empty, 64<<10, "ann"))
	b.Run("1 MiB", deposits(empty, 1<<20, "ann"))
	b.Run("1 MiB for five", deposits(empty, 1<<20, "ann", "bob", "cid", "dan", "eve"))
	b.Run("acknowledgement", func(b *testing.B) {
		s := benchStore(b)
		s.hold(b, 200, 600, 20)
		var written int64
		for b.Loop() {
			ids := s.mustAdd(b, make([]byte, 600), "ann")
			before := wchar(b)
			if n, err := s.Mailbox().Remove(b.Context(), "ann", ids); n != 1 || err != nil {
				b.Fatal(n, err)
			}
			written += wchar(b) - before
		}
		b.ReportMetric(float64(written)/float64(b.N), "wchar/op")
	})
}

// BenchmarkHeld compares the latency of a deposit in a small and in a very large store.
func BenchmarkHeld(b *testing.B) {
	few, many := benchStore(b), benchStore(b)
	few.hold(b, 1000, 200, 100)
	many.hold(b, 1_000_000, 200, 1000)
	body := make([]byte, 200)
	var took [2]time.Duration
	for i := 0; b.Loop(); i++ {
		for j, s := range []*Store{few, many} {
			start := time.Now()
			s.mustAdd(b, body, fmt.Sprint("mailbox ", i%100))
			took[j] += time.Since(start)
		}
	}
	b.ReportMetric(float64(took[0].Microseconds())/float64(b.N), "few-µs")
	b.ReportMetric(float64(took[1].Microseconds())/float64(b.N), "many-µs")
	b.ReportMetric(float64(took[1])/float64(took[0]), "many/few")
}

// BenchmarkList reads a mailbox of a thousand messages.
func BenchmarkList(b *testing.B) {
	s := benchStore(b)
	s.hold(b, 1000, 600, 1)
	for b.Loop() {
		n := 0
		for m, err := range s.Mailbox().List(b.Context(), "mailbox 0", "") {
			if err != nil {
				b.Fatal(err)
			}
			n += int(m.Size)
		}
		if n != 600_000 {
			b.Fatal(n)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/1000, "µs/message")
}

func (s *Store) drain(b testing.TB, mailboxes int) {
	b.Helper()
	for i := range mailboxes {
		name := fmt.Sprint("mailbox ", i)
		var ids []string
		for m, err := range s.Mailbox().List(b.Context(), name, "") {
			if err != nil {
				b.Fatal(err)
			}
			ids = append(ids, m.ID)
		}
		if n, err := s.Mailbox().Remove(b.Context(), name, ids); n != len(ids) || err != nil {
			b.Fatal(n, err)
		}
	}
}

// BenchmarkSetPolicyWhenFull measures how long a change takes that is refused because the store has as
// many policies as the caps allow. Other callers wait meanwhile.
func BenchmarkSetPolicyWhenFull(b *testing.B) {
	o := smallOptions()
	o.Policies = storage.PolicyCaps{Bytes: 4 << 20, SourceBytes: 4 << 20}
	s, err := OpenMemory(o)
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	for i := range o.Policies.Bytes / storage.PolicyRecordBytes {
		if err := s.setPolicy(b, fmt.Sprint("recipient ", i), 1, ""); err != nil {
			b.Fatal(err)
		}
	}
	for b.Loop() {
		if err := s.setPolicy(b, "one more", 1, ""); !errors.Is(err, storage.ErrFull) {
			b.Fatal(err)
		}
	}
}

func (s *Store) mustRemove(t *testing.T, recipient string, ids []string) {
	t.Helper()
	if n, err := s.Mailbox().Remove(t.Context(), recipient, ids); n != len(ids) || err != nil {
		t.Fatalf("removing %d messages: %d, %v", len(ids), n, err)
	}
}

// BenchmarkDeliver measures how many bytes a delivery and its acknowledgement write.
func BenchmarkDeliver(b *testing.B) {
	for _, held := range []int{0, 2000} {
		for _, size := range []int{600, 64 << 10, 1 << 20} {
			b.Run(fmt.Sprintf("%d B, %d held", size, held), func(b *testing.B) {
				s, sealed := benchStore(b), make([]byte, size)
				for i := range held {
					s.mustDeliver(b, sealed[:600], fmt.Sprint("hook ", i%50))
				}
				var added, removed int64
				for b.Loop() {
					before := wchar(b)
					id := s.mustDeliver(b, sealed, "hook 7")
					middle := wchar(b)
					if n, err := s.Hooks().Remove(b.Context(), []string{id}); n != 1 || err != nil {
						b.Fatal(n, err)
					}
					added, removed = added+middle-before, removed+wchar(b)-middle
				}
				b.ReportMetric(float64(added)/float64(b.N), "wchar/delivery")
				b.ReportMetric(float64(removed)/float64(b.N), "wchar/acknowledgement")
			})
		}
	}
}

// BenchmarkListDeliveries lists as many deliveries as the default cap allows.
func BenchmarkListDeliveries(b *testing.B) {
	s := benchStore(b)
	for i := range 2000 {
		s.mustDeliver(b, make([]byte, 600), fmt.Sprint("hook ", i%50))
	}
	for b.Loop() {
		n := 0
		for _, err := range s.Hooks().List(b.Context(), "") {
			if err != nil {
				b.Fatal(err)
			}
			n++
		}
		if n != 2000 {
			b.Fatal(n)
		}
	}
}

// BenchmarkRegister registers a hundred hooks, one of them new each time.
func BenchmarkRegister(b *testing.B) {
	s := benchStore(b)
	all := make([]storage.Hook, 100)
	written := wchar(b)
	for i := 0; b.Loop(); i++ {
		for j := range all {
			all[j] = storage.Hook(format.OwnerOf(fmt.Sprint("hook ", i+j)))
		}
		if err := s.Hooks().Register(b.Context(), all); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(wchar(b)-written)/float64(b.N), "wchar/op")
}

// BenchmarkListBehindOthers lists the one delivery of a home computer behind as many for another as the default cap
// allows.
func BenchmarkListBehindOthers(b *testing.B) {
	s := benchStore(b)
	for i := range 2000 {
		s.mustDeliver(b, make([]byte, 600), fmt.Sprint("hook ", i%50))
	}
	own := s.Hooks().Of(storage.Computer{1})
	id, received, err := own.Reserve()
	if err == nil {
		err = own.Add(b.Context(), storage.Delivery{ID: id, Received: received, Sealed: []byte("own")})
	}
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		n := 0
		for range own.List(b.Context(), "") {
			n++
		}
		if n != 1 {
			b.Fatal(n)
		}
	}
}

// BenchmarkCompact compacts a store with 200,000 messages of 1 KB while others deposit mail. It reports how long they
// wait for the last step, and how long their deposits take with a compaction and without one.
func BenchmarkCompact(b *testing.B) {
	for _, senders := range []int{1, 64} {
		b.Run(fmt.Sprint("senders=", senders), func(b *testing.B) {
			s := benchStore(b)
			s.hold(b, 200_000, 1000, 1000)
			median, slow := s.timeDeposits(b, senders, func() { time.Sleep(5 * time.Second) })
			b.Logf("without a compaction: median %v, 99th percentile %v", median, slow)
			var paused time.Duration
			for b.Loop() {
				median, slow := s.timeDeposits(b, senders, func() {
					done, err := s.Compact(b.Context())
					if err != nil {
						b.Error(err)
					}
					paused = max(paused, done.Paused)
					b.Logf("%+v", done)
				})
				b.Logf("with a compaction: median %v, 99th percentile %v", median, slow)
			}
			b.ReportMetric(float64(paused.Microseconds())/1000, "ms-paused")
		})
	}
}

// timeDeposits returns the median and the 99th percentile of deposits by so many senders while fn runs.
func (s *Store) timeDeposits(b *testing.B, senders int, fn func()) (median, slow time.Duration) {
	stop := make(chan struct{})
	took := make([][]time.Duration, senders)
	var g sync.WaitGroup
	for i := range senders {
		g.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				start := time.Now()
				s.mustAdd(b, make([]byte, 1000), fmt.Sprint("mailbox ", (i*7919+n)%1000))
				took[i] = append(took[i], time.Since(start))
			}
		})
	}
	fn()
	close(stop)
	g.Wait()
	all := slices.Sorted(slices.Values(slices.Concat(took...)))
	return all[len(all)/2], all[len(all)*99/100]
}

func maxProcs() int { return runtime.GOMAXPROCS(0) }

// wchar returns how many bytes this process has passed to write calls.
func wchar(t testing.TB) int64 { return readProcIO(t, "wchar") }

func readProcIO(t testing.TB, name string) (n int64) {
	t.Helper()
	f, err := os.Open("/proc/self/io")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if text, ok := strings.CutPrefix(lines.Text(), name+": "); ok {
			if _, err := fmt.Sscan(text, &n); err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatalf("/proc/self/io has no %s", name)
	return 0
}
