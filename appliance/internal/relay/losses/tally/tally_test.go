package tally

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

type number int

func (n number) Then(later number) number { return n + later }
func (n number) Stored() number           { return n }

func one(key string, rank Rank) Record[number] { return Record[number]{key, rank, 1} }

// disk has rows. It counts the changes that write, and refuses those that need space while full is set.
type disk struct {
	storage.Rows
	clock  *clock.Fake
	writes atomic.Int64
	full   atomic.Bool
	doubt  func(made error) error // if not nil, it returns the result of a change that was made
}

func (d *disk) Change(ctx context.Context, c storage.RowChange) error {
	if len(c.Set) > 0 {
		if d.full.Load() && !c.Frees {
			return storage.ErrDiskFull
		}
		d.writes.Add(1)
	}
	err := d.Rows.Change(ctx, c)
	if d.doubt != nil {
		return d.doubt(err)
	}
	return err
}

func newDisk(t *testing.T) *disk {
	now := clock.NewFake(time.Now())
	s, err := bolt.OpenMemory(bolt.Options{Clock: now})
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return &disk{Rows: s.Rows(), clock: now}
}

// memo has room for two records of strangers, and keeps each for an hour.
func (d *disk) memo() Memo[number] {
	m := Memo[number]{Rows: d, Prefix: "#test/"}
	for rank := range m.Limits {
		m.Limits[rank].Keep = time.Hour
	}
	m.Limits[Stranger].Max = 2
	return m
}

func (d *disk) tally() *Tally[number] {
	return New(d.memo(), func(n number) Record[number] { return Record[number]{"rest", Total, n} })
}

// size returns the number of rows and their bytes.
func (d *disk) size(t *testing.T) (rows, bytes int) {
	for row, err := range d.memo().table().Scan(t.Context(), "#", "", 100) {
		must(t, err)
		rows, bytes = rows+1, bytes+len(row.Value)
	}
	return rows, bytes
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want(t *testing.T, tally *Tally[number], key string, want number) {
	t.Helper()
	all, errAll := tally.All(t.Context(), key)
	if got, err := tally.Get(t.Context(), key); got != want || all[key].Value != want || err != nil || errAll != nil {
		t.Errorf("%s is %d, %v, and %d, %v in All; want %d", key, got, err, all[key].Value, errAll, want)
	}
}

func TestRecordsAreLimitedAndLeaveNothingBehind(t *testing.T) {
	d := newDisk(t)
	m := d.memo()
	add := func(key string) error { return m.Change(t.Context(), key, func(n number) number { return n + 1 }) }
	if err := errors.Join(add("a"), add("b"), add("a")); err != nil || !errors.Is(add("c"), storage.ErrFull) {
		t.Fatalf("two records: %v; want no third", err)
	}
	d.clock.Advance(time.Hour)
	must(t, errors.Join(add("a"), m.Sweep(t.Context()), add("c")))
	if n, err := m.Get(t.Context(), "a"); n != 1 || err != nil {
		t.Errorf("a record that began again is %d, %v; want 1", n, err)
	}
	tally := d.tally()
	tally.Add(one("a", Listed), one("known", Known))
	must(t, tally.Save(t.Context()))
	d.clock.Advance(time.Hour)
	must(t, m.Sweep(t.Context()))
	if rows, _ := d.size(t); rows != 0 {
		t.Errorf("%d rows stay", rows)
	}
}

func TestRelaysAddToTheSameRecords(t *testing.T) {
	d := newDisk(t)
	a, b := d.tally(), d.tally()
	a.Add(one("x", Stranger))
	b.Add(one("x", Stranger), one("x", Stranger))
	must(t, b.Save(t.Context()))
	want(t, a, "x", 3)
	must(t, errors.Join(a.Save(t.Context()), a.Save(t.Context())))
	want(t, d.tally(), "x", 3)
}

func TestStrangersPushOutNobody(t *testing.T) {
	d := newDisk(t)
	tally := d.tally()
	tally.Add(one("ann", Listed))
	const flood = 3 * MaxUnsaved
	for range 2 {
		for i := range flood {
			tally.Add(one(fmt.Sprint("junk", i), Stranger))
		}
		if len(tally.unsaved) > MaxUnsaved+2 {
			t.Errorf("%d records in memory", len(tally.unsaved))
		}
		tally.Add(one("ann", Listed), one("bob", Known))
		must(t, tally.Save(t.Context()))
	}
	again := d.tally()
	want(t, again, "ann", 3)
	want(t, again, "bob", 2)
	want(t, again, "rest", 2*(flood-2))
}

func TestAFloodCausesFewWritesAndSilenceNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		tally := d.tally()
		ctx, stop := context.WithCancel(t.Context())
		var g sync.WaitGroup
		g.Go(func() { tally.Run(ctx, 10*time.Second) })
		for range 2500 {
			time.Sleep(10 * time.Millisecond)
			tally.Add(one("x", Listed))
		}
		time.Sleep(24 * time.Hour)
		stop()
		g.Wait()
		must(t, tally.Close(t.Context()))
		if got := d.writes.Load(); got != 4 {
			t.Errorf("%d writes for a flood of 25 seconds, want 4", got)
		}
		want(t, d.tally(), "x", 2500)
	})
}

func TestCountsOutliveStopsOnAFullDiskInLittleSpace(t *testing.T) {
	d := newDisk(t)
	d.full.Store(true)
	const runs, flood = 4, MaxUnsaved
	for run := range runs {
		tally := d.tally()
		want(t, tally, "ann", number(run))
		for i := range flood {
			tally.Add(one(fmt.Sprintf("junk%d-%0500d", run, i), Stranger))
		}
		tally.Add(one("ann", Listed))
		must(t, tally.Close(t.Context()))
		if _, bytes := d.size(t); bytes > maxAsideBytes+2<<10 {
			t.Fatalf("%d bytes are set aside", bytes)
		}
	}
	d.full.Store(false)
	must(t, d.tally().Close(t.Context()))
	want(t, d.tally(), "ann", runs)
	want(t, d.tally(), "rest", runs*flood-2)
}

func TestRunSavesWhenTheDiskHasSpaceAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.full.Store(true)
		tally := d.tally()
		go tally.Run(t.Context(), time.Second)
		tally.Add(one("x", Listed))
		time.Sleep(time.Hour)
		d.full.Store(false)
		time.Sleep(2 * errorPause)
		want(t, d.tally(), "x", 1)
	})
}

func TestEachRowIsAbsorbedOnce(t *testing.T) {
	for _, full := range []bool{false, true} {
		d := newDisk(t)
		const rows = 3 * rowsAtOnce
		for i := range rows {
			must(t, d.Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: fmt.Sprint("#list/", i), Value: []byte("2")}}}))
		}
		d.full.Store(full)
		events := func(row storage.Row, _ func(string) number) []Record[number] {
			n, _ := strconv.Atoi(string(row.Value))
			return []Record[number]{{"x", Listed, number(n)}}
		}
		relays := []*Tally[number]{d.tally(), d.tally(), d.tally()}
		var g sync.WaitGroup
		for _, tally := range relays {
			g.Go(func() {
				if err := tally.Absorb(t.Context(), "#list/", events); err != nil {
					t.Error(err)
				}
			})
		}
		g.Wait()
		d.full.Store(false)
		for _, tally := range relays {
			must(t, tally.Save(t.Context()))
		}
		want(t, d.tally(), "x", 2*rows)
	}
}

func TestADamagedRecordIsReplaced(t *testing.T) {
	d := newDisk(t)
	must(t, d.Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: "#test/x", Value: []byte("[{")}}}))
	tally := d.tally()
	want(t, tally, "x", 0)
	tally.Add(one("x", Stranger))
	must(t, tally.Save(t.Context()))
	want(t, d.tally(), "x", 1)
}

func TestAWriteThatIsNotConfirmedCountsOnce(t *testing.T) {
	d := newDisk(t)
	tally := d.tally()
	tally.Add(one("x", Listed))
	d.doubt = func(error) error { return storage.ErrNotReplicated }
	must(t, tally.Save(t.Context()))
	d.doubt = nil
	must(t, tally.Save(t.Context()))
	want(t, d.tally(), "x", 1)
}
