package receipts

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// file is a store whose disk is full, and whose rows can be damaged.
type file struct {
	storage.Rows
	t       *testing.T
	book    *Book
	damaged map[string]bool
	changes int
}

func newFile(t *testing.T) *file {
	s, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(clock.System{})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	f := &file{Rows: s.Rows(), t: t, damaged: map[string]bool{}}
	f.restart()
	return f
}

func (f *file) Get(ctx context.Context, key string) ([]byte, error) {
	if f.damaged[key] {
		return nil, storage.ErrDamaged
	}
	return f.Rows.Get(ctx, key)
}

func (f *file) Change(ctx context.Context, c storage.RowChange) error {
	if !c.Frees {
		return storage.ErrDiskFull
	}
	for _, row := range c.Expect {
		if f.damaged[row.Key] {
			return storage.ErrDamaged
		}
	}
	for _, row := range c.Set {
		delete(f.damaged, row.Key)
	}
	f.changes++
	return f.Rows.Change(ctx, c)
}

func (f *file) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *file) restart() {
	f.book = OfFile(f, func() (uint64, error) { return 7, nil })
	f.must(f.book.Start(f.t.Context()))
}

func (f *file) discard(mailbox string) { f.must(f.book.Discard(f.t.Context(), mailbox, time.Time{})) }

func (f *file) state() State {
	s, err := f.book.Check(f.t.Context(), "", []string{"ann"})
	f.must(err)
	return s
}

func (f *file) receipt() string {
	receipt, err := f.state().Receipt(f.t.Context(), time.Now())
	f.must(err)
	return receipt
}

func (f *file) want(receipt string, want error, mailboxes ...string) {
	f.t.Helper()
	if _, err := f.book.Check(f.t.Context(), receipt, mailboxes); !errors.Is(err, want) {
		f.t.Errorf("Check for %q = %v, want %v", mailboxes, err, want)
	}
}

func TestOnlyTheFirstReceiptOfARunAndTheNextStartWrite(t *testing.T) {
	f := newFile(t)
	f.discard("ann")
	f.restart()
	for range 3 {
		f.want(f.receipt(), nil, "ann")
	}
	f.restart()
	f.restart()
	if f.changes != 2 {
		t.Errorf("%d changes, want 2", f.changes)
	}
}

func TestADiscardConcernsOnlyItsMailbox(t *testing.T) {
	f := newFile(t)
	receipt := f.receipt()
	for i := range 10 * pages {
		f.discard(fmt.Sprint("stranger ", i))
	}
	for range 2 * pageDiscards {
		f.discard("bob")
	}
	f.want(receipt, nil, "ann")
	f.want(receipt, ErrLost, "ann", "bob")
	for i := range 10 * pages {
		f.want(receipt, nil, fmt.Sprint("neighbour ", i))
	}
}

func TestADiscardOfOldMailEndsOnlyTheUploadsThatBeganByThen(t *testing.T) {
	f := newFile(t)
	hoursAgo := func(n time.Duration) time.Time { return time.Now().Add(-n * time.Hour) }
	next := func(shown string, arrived time.Time) string {
		s, err := f.book.Check(t.Context(), shown, []string{"ann"})
		f.must(err)
		receipt, err := s.Receipt(t.Context(), arrived)
		f.must(err)
		return receipt
	}
	beforeAll := f.receipt()
	f.discard("ann")
	early, late := next(next("", hoursAgo(3)), time.Now()), next("", hoursAgo(1))
	f.must(f.book.Discard(t.Context(), "ann", hoursAgo(2)))
	f.must(f.book.Discard(t.Context(), "ann", hoursAgo(4)))
	f.want(beforeAll, ErrLost, "ann")
	f.want(early, ErrLost, "ann")
	f.want(late, nil, "ann")
	f.want(next("", hoursAgo(3)), nil, "ann")
}

func TestStrangersCannotHideADiscardOrFillTheStore(t *testing.T) {
	f := newFile(t)
	old := f.receipt()
	f.discard("ann")
	for i := range 2 * pages * pageDiscards {
		f.discard(fmt.Sprint("stranger ", i))
	}
	f.want(old, ErrLost, "ann")
	fresh := f.receipt()
	for i := range pageDiscards {
		f.discard(fmt.Sprint("another stranger ", i))
	}
	f.want(fresh, nil, "ann")

	rows, err := f.Range(t.Context(), "", "\xff", 1000)
	f.must(err)
	size := 0
	for _, row := range rows {
		size += len(row.Value)
	}
	if size > 130<<10 {
		t.Errorf("the rows have %d bytes, want at most 130 KiB", size)
	}
}

func TestADiscardDuringADepositEndsItsReceipt(t *testing.T) {
	f := newFile(t)
	before := f.state()
	f.discard("ann")
	receipt, err := before.Receipt(t.Context(), time.Now())
	f.must(err)
	f.want(receipt, ErrLost, "ann")
}

func TestOnlyTheLatestRunsAreRemembered(t *testing.T) {
	f := newFile(t)
	var all []string
	for range maxEnded + 1 {
		all = append(all, f.receipt())
		f.restart()
	}
	f.want(all[0], ErrLost, "ann")
	f.want(all[1], nil, "ann")
}

func TestADamagedRowEndsOnlyEarlierReceipts(t *testing.T) {
	for name, key := range map[string]func(ledger) string{
		"ledger": func(ledger) string { return ledgerKey },
		"page":   func(l ledger) string { return pageKey(l.hash("ann")) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFile(t)
			old := f.receipt()
			for i := range 10 * pages {
				f.discard(fmt.Sprint("stranger ", i))
			}
			f.discard("ann")
			f.damaged[key(f.state().ledger)] = true
			f.want(old, ErrLost, "ann")
			fresh := f.receipt()
			f.want(fresh, nil, "ann")
			f.discard("ann")
			f.want(fresh, ErrLost, "ann")
			f.want(f.receipt(), nil, "ann")
		})
	}
}

func TestEachOfSeveralReceiptsMustHold(t *testing.T) {
	f := newFile(t)
	old := f.receipt()
	f.want(old+", "+f.receipt(), nil, "ann")
	f.discard("ann")
	f.want(f.receipt()+","+f.receipt(), nil, "ann")
	f.want(f.receipt()+","+old, ErrLost, "ann")
	f.want(old+","+f.receipt(), ErrLost, "ann")
}
