package turnedaway

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

var (
	sms, git       = storage.Hook{1}, storage.Hook{2}
	laptop, server = storage.Computer{1}, storage.Computer{2}
)

// watchedRows counts changes, and refuses them while full is set.
type watchedRows struct {
	storage.Rows
	changes atomic.Int64
	full    atomic.Bool
}

func (r *watchedRows) Change(ctx context.Context, c storage.RowChange) error {
	if r.changes.Add(1); r.full.Load() {
		return storage.ErrDiskFull
	}
	return r.Rows.Change(ctx, c)
}

// newRows returns rows whose clock moves only when the test advances it.
func newRows(t *testing.T) (*watchedRows, *clock.Fake) {
	t.Helper()
	now := clock.NewFake(time.Now())
	s, err := bolt.OpenMemory(bolt.Options{Options: storage.Options{Clock: now}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return &watchedRows{Rows: s.Rows()}, now
}

func save(t *testing.T, tallies ...*Tally) {
	t.Helper()
	for _, tally := range tallies {
		if err := tally.Save(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func want(t *testing.T, tally *Tally, want ...Entry) {
	t.Helper()
	same := func(a, b Entry) bool {
		return a.Hook == b.Hook && a.Status == b.Status && a.Count == b.Count && a.Last.Equal(b.Last)
	}
	if got, err := tally.Entries(t.Context()); err != nil || !slices.EqualFunc(got, want, same) {
		t.Errorf("Entries = %v, %v; want %v", got, err, want)
	}
}

func TestRelaysAddToTheSameEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows, _ := newRows(t)
		a, b := New(rows, laptop, time.Now), New(rows, laptop, time.Now)
		began := time.Now()
		a.Add(sms, 413)
		a.Add(sms, 503)
		time.Sleep(time.Second)
		b.Add(git, 413)
		time.Sleep(time.Second)
		b.Add(sms, 413)
		save(t, b)
		all := []Entry{{sms, 413, 2, time.Now()}, {git, 413, 1, began.Add(time.Second)}, {sms, 503, 1, began}}
		want(t, a, all...)
		save(t, a, a)
		want(t, New(rows, laptop, time.Now), all...)
		want(t, New(rows, server, time.Now))
	})
}

func TestFloodCausesFewWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows, _ := newRows(t)
		tally := New(rows, laptop, time.Now)
		ctx, stop := context.WithCancel(t.Context())
		var g sync.WaitGroup
		g.Go(func() { tally.Run(ctx) })
		for range 2500 {
			time.Sleep(10 * time.Millisecond)
			tally.Add(sms, 429)
		}
		last := time.Now()
		time.Sleep(time.Hour)
		stop()
		g.Wait()
		if got := rows.changes.Load(); got != 4 {
			t.Errorf("%d writes for a flood of 25 seconds, want 4", got)
		}
		want(t, New(rows, laptop, time.Now), Entry{sms, 429, 2500, last})
	})
}

func TestOnlyTheNewestEntriesStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows, _ := newRows(t)
		tally := New(rows, laptop, time.Now)
		var all []Entry
		for i := range 250 {
			time.Sleep(time.Second)
			tally.Add(storage.Hook{byte(i)}, 429)
			all = slices.Insert(all, 0, Entry{storage.Hook{byte(i)}, 429, 1, time.Now()})
			if i == 120 {
				save(t, tally)
			}
		}
		if len(tally.unsaved) != MaxEntries {
			t.Errorf("%d entries in memory, want %d", len(tally.unsaved), MaxEntries)
		}
		want(t, tally, all[:MaxEntries]...)
	})
}

func TestEntryIsForgottenAWeekAfterItsLastRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows, now := newRows(t)
		tally := New(rows, laptop, time.Now)
		pass := func(d time.Duration, wantRows int) {
			t.Helper()
			now.Advance(d)
			time.Sleep(d)
			err := RemoveExpired(t.Context(), rows)
			if left, _ := rows.Range(t.Context(), prefix, prefix+"z", 10); err != nil || len(left) != wantRows {
				t.Errorf("%d rows, %v; want %d", len(left), err, wantRows)
			}
		}
		tally.Add(sms, 413)
		tally.Add(git, 413)
		save(t, tally)
		pass(keepTime/2, 1)
		tally.Add(git, 413)
		last := time.Now()
		save(t, tally)
		pass(keepTime/2, 1)
		want(t, tally, Entry{git, 413, 2, last})
		pass(keepTime/2, 0)
		want(t, tally)
	})
}

func TestCountsStayInMemoryWhileTheDiskIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows, _ := newRows(t)
		tally := New(rows, laptop, time.Now)
		rows.full.Store(true)
		for range 2 {
			tally.Add(sms, 503)
			if err := tally.Save(t.Context()); !errors.Is(err, storage.ErrDiskFull) {
				t.Errorf("Save = %v, want %v", err, storage.ErrDiskFull)
			}
		}
		want(t, tally, Entry{sms, 503, 2, time.Now()})
		rows.full.Store(false)
		save(t, tally)
		want(t, New(rows, laptop, time.Now), Entry{sms, 503, 2, time.Now()})
	})
}

func TestDamagedRowIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows, _ := newRows(t)
		tally := New(rows, laptop, time.Now)
		if err := rows.Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: tally.key, Value: []byte("[{")}}}); err != nil {
			t.Fatal(err)
		}
		want(t, tally)
		tally.Add(sms, 413)
		save(t, tally)
		want(t, New(rows, laptop, time.Now), Entry{sms, 413, 1, time.Now()})
	})
}
