package tally

import (
	"context"
	"errors"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// bytesPerCommit is the size of the rows that Absorb removes together, unless it is a single one.
const bytesPerCommit = 8 << 10

// RowEvents returns the events that a row stands for. It may read records with get, and must not call the Tally.
type RowEvents[T comparable] func(row storage.Row, get func(key string) T) []Record[T]

// Absorb turns the rows with a prefix into events, and removes them in the commit that counts these. Each row counts once,
// however many relays call Absorb. If the disk is full, the events go to memory. Without such rows it writes nothing.
func (t *Tally[T]) Absorb(ctx context.Context, prefix string, events RowEvents[T]) error {
	var some []storage.Row
	size := 0
	for row, err := range t.memo.table().Scan(ctx, prefix, "", rowsAtOnce) {
		if err != nil {
			return err
		}
		some, size = append(some, row), size+len(row.Value)
		if size < bytesPerCommit && len(some) < rowsAtOnce {
			continue
		}
		if err := t.absorbRows(ctx, some, events); err != nil {
			return err
		}
		some, size = nil, 0
	}
	if some == nil {
		return nil
	}
	return t.absorbRows(ctx, some, events)
}

func (t *Tally[T]) absorbRows(ctx context.Context, rows []storage.Row, events RowEvents[T]) error {
	t.saving.Lock()
	defer t.saving.Unlock()
	ctx = context.WithoutCancel(ctx) // a removal that is broken off may have happened
	now, err := t.memo.table().Now(ctx)
	if err != nil {
		return err
	}
	var taken []Record[T]
	take := func(tx *table.Tx) []Record[T] {
		get := func(key string) T {
			var e timed[T]
			if tx.GetUnlessDamaged(t.memo.Prefix+key, &e) {
				e = timed[T]{}
			}
			return t.withUnsaved(key, e.at(now))
		}
		taken = nil
		for _, row := range rows {
			if row.Value = tx.GetBytes(row.Key); row.Value != nil { // else another relay was faster
				tx.Delete(row.Key)
				taken = append(taken, events(row, get)...)
			}
		}
		return taken
	}
	err = t.write(ctx, take)
	if !isFull(err) {
		return err
	}
	err = t.memo.table().Free(ctx, func(tx *table.Tx) error {
		take(tx)
		return nil
	})
	if err == nil {
		t.Add(taken...)
	}
	return err
}

func isFull(err error) bool {
	return errors.Is(err, storage.ErrDiskFull) || errors.Is(err, storage.ErrMemoryFull) || errors.Is(err, storage.ErrFull)
}
