package table_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
	"github.com/holdmail/holdmail/storage/table"
)

func open(t *testing.T, c storage.Clock) table.Table {
	t.Helper()
	s, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(c)})
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return table.Table{Rows: s.Rows()}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fill makes the numbers from first to last the only records below "n/".
func fill(t *testing.T, in table.Table, first, last int) {
	t.Helper()
	must(t, in.Update(t.Context(), func(tx *table.Tx) error {
		for i := range 500 {
			if key := fmt.Sprintf("n/%03d", i); first <= i && i <= last {
				tx.Put(key, i)
			} else {
				tx.Delete(key)
			}
		}
		return nil
	}))
}

func wantNumbers(t *testing.T, in table.Table, first, last int) {
	t.Helper()
	next := first
	for n, err := range table.Records[int](t.Context(), in, "n/", "") {
		if n != next || err != nil {
			t.Fatalf("got the record %d, %v; want %d", n, err, next)
		}
		next++
	}
	if next != last+1 {
		t.Errorf("the last record is %d, want %d", next-1, last)
	}
}

func TestCompetingTransactionsLoseNothing(t *testing.T) {
	records := open(t, clock.System{})
	var g sync.WaitGroup
	for range 32 {
		g.Go(func() {
			err := records.Update(t.Context(), func(tx *table.Tx) error {
				var n int
				tx.Get("n/sum", &n)
				runtime.Gosched()
				tx.Put("n/sum", n+1)
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	g.Wait()
	wantNumbers(t, records, 32, 32)
}

func TestRefusalOnOutdatedReadsIsTriedAgain(t *testing.T) {
	records := open(t, clock.System{})
	must(t, records.Update(t.Context(), func(tx *table.Tx) error {
		if tx.Get("n/001", new(int)) {
			return nil
		}
		fill(t, records, 1, 1)
		tx.Put("n/002", 2)
		return errors.New("the record is missing")
	}))
	wantNumbers(t, records, 1, 1)
}

func TestASecondCopyCountsTheSameRows(t *testing.T) {
	c := clock.NewFake(time.Now())
	from, to := open(t, c), open(t, c)
	fill(t, from, 0, 99)
	first, err := from.CopyTo(t.Context(), storage.Origin{1}, to)
	must(t, err)
	if second, err := from.CopyTo(t.Context(), storage.Origin{1}, to); second != first || first == 0 || err != nil {
		t.Errorf("the second copy has %d rows, %v; want %d", second, err, first)
	}
}

func TestCopyFollowsTheSourceAndKeepsItsClock(t *testing.T) {
	c := clock.NewFake(time.Now())
	from := open(t, c)
	c.Advance(time.Hour)
	to := open(t, c)
	for _, numbers := range [][2]int{{0, 299}, {200, 499}, {250, 251}} {
		fill(t, from, numbers[0], numbers[1])
		_, err := from.CopyTo(t.Context(), storage.Origin{1}, to)
		must(t, err)
		wantNumbers(t, to, numbers[0], numbers[1])
	}
	if now, err := to.Now(t.Context()); now != time.Hour || err != nil {
		t.Errorf("the clock of the copy shows %v, %v; want an hour", now, err)
	}
	fill(t, to, 7, 8)
	if _, err := from.CopyTo(t.Context(), storage.Origin{1}, to); err != nil {
		t.Errorf("copying a source that has not changed = %v", err)
	}
	fill(t, from, 250, 252)
	if err := from.MoveTo(t.Context(), storage.Origin{1}, to); !errors.Is(err, table.ErrInUse) {
		t.Errorf("moving into a table that was used = %v, want %v", err, table.ErrInUse)
	}
	wantNumbers(t, to, 7, 8)
	wantNumbers(t, from, 250, 252)
}

// failingRows fail after some changes.
type failingRows struct {
	storage.Rows
	left int
}

func (f *failingRows) Change(ctx context.Context, c storage.RowChange) error {
	if f.left--; f.left < 0 {
		return storage.ErrUnavailable
	}
	return f.Rows.Change(ctx, c)
}

func TestLocalRecordsStayOutOfAMove(t *testing.T) {
	from, to := open(t, clock.System{}), open(t, clock.System{})
	for key, in := range map[string]table.Table{table.Local + "from": from, table.Local + "to": to} {
		must(t, in.Update(t.Context(), func(tx *table.Tx) error {
			tx.Put(key, 1)
			tx.Count(key+"/count", 1, 0)
			return nil
		}))
	}
	fill(t, from, 1, 3)
	must(t, from.MoveTo(t.Context(), storage.Origin{1}, to))
	wantNumbers(t, to, 1, 3)
	if rows, err := to.Range(t.Context(), table.Local, "A", 10); len(rows) != 2 || rows[0].Key != table.Local+"to" || err != nil {
		t.Errorf("the target has %q, %v; want its own two rows", rows, err)
	}
	if rows, err := from.Range(t.Context(), "!", "~", 10); len(rows) > 0 || err != nil {
		t.Errorf("the source keeps %q, %v", rows, err)
	}
}

func TestInterruptedMoveLosesNothing(t *testing.T) {
	from, to := open(t, clock.System{}), open(t, clock.System{})
	fill(t, from, 0, 299)
	if err := (table.Table{Rows: &failingRows{from, 2}}).MoveTo(t.Context(), storage.Origin{1}, to); err == nil {
		t.Fatal("the move was not interrupted")
	}
	must(t, from.MoveTo(t.Context(), storage.Origin{1}, to))
	wantNumbers(t, to, 0, 299)
	wantNumbers(t, from, 0, -1)
}

func TestReadAll(t *testing.T) {
	records := open(t, clock.System{})
	fill(t, records, 100, 299)
	got, err := table.ReadAll[int](t.Context(), records, "n/", []string{"299", "050", "100", "131", "132", "100", "2005", "400"})
	if want := []int{100, 131, 132, 299}; !slices.Equal(got, want) || err != nil {
		t.Errorf("ReadAll = %v, %v; want %v", got, err, want)
	}
}
