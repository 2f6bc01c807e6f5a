package file

import (
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// sdCard is the time of a commit on a slow disk.
const sdCard = 20 * time.Millisecond

// timedStore is a store whose commits take a given time by the clock of synctest.
type timedStore struct {
	*fake
	t     *testing.T
	takes time.Duration
	last  Work // used by the leader only
}

// withCommitsOf runs a test with a store whose writer knows how long its commits take.
func withCommitsOf(t *testing.T, takes time.Duration, test func(*testing.T, *timedStore)) {
	synctest.Test(t, func(t *testing.T) {
		s := &timedStore{fake: mustOpenMemory(t), t: t, takes: takes}
		for range len(s.writer.linger.commitTimes) {
			s.write(0)
		}
		test(t, s)
	})
}

// write commits a task that claims to add so many bytes, and returns how long that took.
func (s *timedStore) write(bytes int) time.Duration {
	start := time.Now()
	err := s.Do(s.t.Context(), Task{Bytes: bytes, Run: func(tx *layered.Tx, w Work) error {
		if s.last != w {
			s.last = w
			tx.OnDurable(func() { time.Sleep(s.takes) })
		}
		return s.saveAge(tx)
	}})
	if err != nil {
		s.t.Error(err)
	}
	return time.Since(start)
}

// busy lets callers write 50 times each, with a pause after each answer. They begin one after the other. It returns the
// mean size of a batch, and the longest time of a write.
func (s *timedStore) busy(callers, bytes int, pause time.Duration) (batch float64, longest time.Duration) {
	const each = 50
	before, times := s.batches.Load(), make([]time.Duration, callers)
	var g sync.WaitGroup
	for i := range callers {
		g.Go(func() {
			time.Sleep(s.takes * time.Duration(2*i) / time.Duration(callers))
			for range each {
				times[i] = max(times[i], s.write(bytes))
				time.Sleep(pause + time.Duration(i+1)*time.Microsecond)
			}
		})
	}
	g.Wait()
	for _, took := range times {
		longest = max(longest, took)
	}
	return float64(callers*each) / float64(s.batches.Load()-before), longest
}

func TestBusyCallersShareOneCommitOnASlowDisk(t *testing.T) {
	for name, pause := range map[string]time.Duration{
		"senders":                              sdCard / 20,
		"owners, who make other calls between": sdCard * 2 / 3,
		"owners at a slow processor":           sdCard * 4 / 5,
	} {
		t.Run(name, func(t *testing.T) {
			withCommitsOf(t, sdCard, func(t *testing.T, s *timedStore) {
				if batch, _ := s.busy(16, 1<<10, pause); batch < 15 {
					t.Errorf("%.1f of 16 callers share a commit, want at least 15", batch)
				}
			})
		})
	}
}

func TestTheWriterDoesNotLinger(t *testing.T) {
	for _, tt := range []struct {
		name           string
		takes          time.Duration
		callers, bytes int
		commits        time.Duration // how many commits a write may take: its own, and one that has begun
	}{
		{"for a lone sender", sdCard, 1, 1 << 10, 1},
		{"for a lone sender and the work that follows", sdCard, 2, 1 << 10, 2},
		{"on a fast disk", time.Millisecond, 16, 1 << 10, 2},
		{"after large envelopes", sdCard, 8, lingerBytes + 1, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			withCommitsOf(t, tt.takes, func(t *testing.T, s *timedStore) {
				if _, longest := s.busy(tt.callers, tt.bytes, tt.takes/10); longest > tt.commits*tt.takes {
					t.Errorf("a write takes %v, want at most %d commits of %v", longest, tt.commits, tt.takes)
				}
			})
		})
	}
}

func TestALoneSenderDoesNotWaitForThoseWhoHaveLeft(t *testing.T) {
	withCommitsOf(t, sdCard, func(t *testing.T, s *timedStore) {
		s.busy(16, 1<<10, 0)
		time.Sleep(sdCard)
		if _, longest := s.busy(1, 1<<10, 0); longest != sdCard {
			t.Errorf("a write takes %v, want %v", longest, sdCard)
		}
	})
}

func TestSendersThatComeOnceAreRarelyDelayed(t *testing.T) {
	withCommitsOf(t, sdCard, func(t *testing.T, s *timedStore) {
		const senders, gap = 2000, sdCard/8 + time.Microsecond
		before := s.batches.Load()
		var g sync.WaitGroup
		for range senders {
			g.Go(func() { s.write(1 << 10) })
			time.Sleep(gap)
		}
		g.Wait()
		if busy := time.Duration(s.batches.Load()-before) * sdCard; busy < senders*gap*95/100 {
			t.Errorf("the disk works for %v of %v, want 95%%", busy, senders*gap)
		}
	})
}

func TestAStallOfAFastDiskDoesNotMakeTheWriterLinger(t *testing.T) {
	var l linger
	for _, took := range []time.Duration{time.Millisecond, time.Millisecond, time.Millisecond, time.Minute} {
		l.committed([]*task{{}, {}, {}, {}}, 4, took)
	}
	if left := l.remaining(); left > 0 {
		t.Errorf("the writer lingers for %v, want 0", left)
	}
}

func TestOneWaitInVainDoesNotEndTheLingering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := linger{commitTimes: [4]time.Duration{sdCard, sdCard, sdCard, sdCard}}
		for round, want := range []time.Duration{sdCard, sdCard, 0, sdCard, 0, 0, 0, sdCard} {
			l.committed([]*task{{}, {}, {}, {}}, 0, sdCard)
			left := l.remaining()
			if left != want {
				t.Fatalf("after commit %d the writer lingers for %v, want %v", round+1, left, want)
			}
			time.Sleep(left)
			l.end(left > 0)
		}
	})
}

// pickUps returns how long 16 owners need for 4,000 removals. Before each, an owner makes four calls, which together take
// one of two processors for about the given time.
func (s *timedStore) pickUps(work time.Duration) time.Duration {
	processors, start := make(chan struct{}, 2), time.Now()
	var done atomic.Int32
	var g sync.WaitGroup
	for i := range 16 {
		g.Go(func() {
			for rnd := rand.New(rand.NewPCG(uint64(i), 0)); done.Add(1) <= 4000; s.write(0) {
				for range 4 {
					processors <- struct{}{}
					time.Sleep(work/8 + time.Duration(rnd.Int64N(int64(work/4))))
					<-processors
				}
			}
		})
	}
	g.Wait()
	return time.Since(start)
}

func TestLingeringSpeedsUpPickupsUnlessTheProcessorIsTheLimit(t *testing.T) {
	for micros, want := range map[time.Duration]float64{1500: 1.15, 2500: 0.85, 5000: 0.85} {
		withCommitsOf(t, sdCard, func(t *testing.T, s *timedStore) {
			work := micros * time.Microsecond
			with := s.pickUps(work)
			s.writer.mu.Lock()
			s.writer.linger = linger{toSkip: math.MaxInt}
			s.writer.mu.Unlock()
			got := s.pickUps(work).Seconds() / with.Seconds()
			t.Logf("with %v for a pickup, lingering gives %.2f times the rate", work, got)
			if got < want {
				t.Errorf("%.2f times the rate, want at least %.2f", got, want)
			}
		})
	}
}
