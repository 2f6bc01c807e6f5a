package table

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"strconv"

	"github.com/holdmail/holdmail/storage"
)

// The errors of CopyTo and MoveTo.
var (
	// ErrInUse means that the target has had transactions of its own, which a copy would undo.
	ErrInUse = errors.New("the target has records of its own")
	// ErrBusy means that the source was changed whenever it was read.
	ErrBusy = errors.New("the records at the source keep changing")
)

const (
	maxPasses = 5
	copyPage  = 64 // rows
	// movedKey marks a table of which MoveTo has begun to remove the rows. Its rest must not be copied again.
	movedKey = "!moved"
	// copiedKey says of which state of which table this one was a complete copy.
	copiedKey = "!copied"
)

// CopyTo makes another table equal to t at one moment, and returns the number of rows. origin identifies the store
// of t. If t is empty, or as it was at the last copy, nothing changes. CopyTo can be interrupted and called again. The
// target must not be used before it has returned nil.
func (t Table) CopyTo(ctx context.Context, origin storage.Origin, to Table) (rows int, err error) {
	moved, errMoved := t.Get(ctx, movedKey)
	first, errFirst := t.Range(ctx, firstKey, endKey, 1)
	if err := cmp.Or(errMoved, errFirst); err != nil || moved != nil || len(first) == 0 {
		return 0, err
	}
	copied, err := to.Get(ctx, copiedKey)
	if err != nil {
		return 0, err
	}
	for range maxPasses {
		state, err := t.state(ctx, origin)
		switch same := bytes.Equal(state, copied); {
		case err != nil, same && rows > 0:
			return rows, err
		case same:
			return t.countRows(ctx)
		}
		if rows, err = t.copyRows(ctx, to); err != nil {
			return 0, err
		}
		copied = state // if t has changed meanwhile, it never has this state again
		if err := to.setUnused(ctx, map[string][]byte{copiedKey: state}); err != nil {
			return 0, err
		}
	}
	return 0, ErrBusy
}

// countRows returns how many rows copyRows would count.
func (t Table) countRows(ctx context.Context) (n int, err error) {
	for row, err := range t.Scan(ctx, "", firstKey, copyPage) {
		if err != nil || row.Key >= endKey {
			return n, err
		}
		n++
	}
	return n, nil
}

// state returns a value that changes whenever the table does.
func (t Table) state(ctx context.Context, origin storage.Origin) ([]byte, error) {
	changes, errChanges := t.Get(ctx, changesKey)
	copied, errCopied := t.Get(ctx, copiedKey)
	sum := sha256.Sum256(slices.Concat(origin[:], copied, changes))
	return sum[:], cmp.Or(errChanges, errCopied)
}

// copyRows copies the clock, and the rows that differ.
func (t Table) copyRows(ctx context.Context, to Table) (n int, err error) {
	if err := t.copyClock(ctx, to); err != nil {
		return 0, err
	}
	for from := firstKey; from != endKey; {
		rows, err := t.Range(ctx, from, endKey, copyPage)
		if err != nil {
			return n, err
		}
		end := endKey
		if len(rows) == copyPage {
			end = After(rows[copyPage-1].Key)
		}
		if err := to.replace(ctx, from, end, rows); err != nil {
			return n, err
		}
		from = end
		n += len(rows)
	}
	return n, nil
}

func (t Table) copyClock(ctx context.Context, to Table) error {
	now, errNow := t.Now(ctx)
	age, errAge := to.Age(ctx, false)
	if err := cmp.Or(errNow, errAge); err != nil {
		return err
	}
	return to.setUnused(ctx, map[string][]byte{offsetKey: strconv.AppendInt(nil, int64(now-age), 10), movedKey: nil, copiedKey: nil})
}

// replace makes rows the only ones with from <= key < end.
func (t Table) replace(ctx context.Context, from, end string, rows []storage.Row) error {
	differing := map[string][]byte{}
	for _, row := range rows {
		differing[row.Key] = row.Value
	}
	for row, err := range t.Scan(ctx, "", from, copyPage) {
		if err != nil {
			return err
		}
		if row.Key >= end {
			break
		}
		if value, kept := differing[row.Key]; !kept {
			differing[row.Key] = nil
		} else if bytes.Equal(value, row.Value) {
			delete(differing, row.Key)
		}
	}
	return t.setUnused(ctx, differing)
}

// setUnused sets rows of a table that has had no transaction.
func (t Table) setUnused(ctx context.Context, values map[string][]byte) error {
	for rows := range slices.Chunk(sortedRows(values), copyPage) {
		err := t.Change(ctx, storage.RowChange{Expect: []storage.Row{{Key: changesKey}}, Set: rows})
		if errors.Is(err, storage.ErrChanged) {
			return ErrInUse
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// MoveTo does what CopyTo does, and then removes all rows of t. Nothing may use t meanwhile.
func (t Table) MoveTo(ctx context.Context, origin storage.Origin, to Table) error {
	if _, err := t.CopyTo(ctx, origin, to); err != nil {
		return err
	}
	for {
		rows, err := t.Range(ctx, Local, endKey, copyPage)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			return t.Change(ctx, storage.RowChange{Set: []storage.Row{{Key: changesKey}, {Key: movedKey}, {Key: offsetKey}, {Key: copiedKey}}, Frees: true})
		}
		removal := []storage.Row{{Key: movedKey, Value: []byte("true")}}
		for _, row := range rows {
			removal = append(removal, storage.Row{Key: row.Key})
		}
		if err := t.Change(ctx, storage.RowChange{Set: removal, Frees: true}); err != nil {
			return err
		}
	}
}
