package bolt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/table"
)

// Rows implements storage.Rows. In the file, each value follows a checksum of itself and its key.
type Rows struct{ store *Store }

// Rows returns the store's rows.
func (s *Store) Rows() *Rows { return &Rows{s} }

// value returns the value of a row, which is valid until the transaction ends.
func (r *Rows) value(rows tree, key string) ([]byte, error) {
	value, err := format.DecodeRow([]byte(key), rows.Get([]byte(key)))
	if err != nil {
		r.damaged([]byte(key), err)
	}
	return value, err
}

func (r *Rows) damaged(key []byte, err error) {
	r.store.damaged(format.KindOf(format.RowBucket).EntryName(key), err)
}

// Get implements storage.Rows.
func (r *Rows) Get(_ context.Context, key string) (value []byte, err error) {
	err = r.store.file.View(func(tx *layered.Tx) error {
		found, err := r.value(format.RowsOf(tx), key)
		value = bytes.Clone(found)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading a row: %w", err)
	}
	return value, nil
}

// Range implements storage.Rows. If a page is damaged, it goes on behind it.
func (r *Rows) Range(ctx context.Context, from, to string, limit int) (found []storage.Row, err error) {
	err = r.store.file.View(func(tx *layered.Tx) error {
		rows := format.RowsOf(tx)
		for at := []byte(from); at != nil && string(at) < to; at = r.store.file.KeyBehind(rows, at) {
			err := guard.Do(func() error {
				c := rows.Cursor()
				for k, b := c.Seek(at); k != nil && string(k) < to && len(found) < limit; k, b = c.Next() {
					at = k
					found = r.appendRow(found, k, b)
				}
				return ctx.Err()
			})
			if !errors.Is(err, guard.ErrPage) {
				return err
			}
			r.damaged(at, err)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading rows: %w", err)
	}
	return found, nil
}

// appendRow appends a copy of a row, unless it is damaged.
func (r *Rows) appendRow(rows []storage.Row, key, b []byte) []storage.Row {
	value, _ := format.DecodeRow(key, b)
	if value == nil {
		r.damaged(key, format.ErrRow)
		return rows
	}
	return append(rows, storage.Row{Key: string(key), Value: bytes.Clone(value)})
}

// rowPages is how many pages a changed row needs besides the pages of its value: a leaf, and its share of branches.
const rowPages = 3

// Change implements storage.Rows.
func (r *Rows) Change(ctx context.Context, c storage.RowChange) error {
	change := &task{work: func(t *txn) error { return r.change(t, c) }, isBookkeeping: isLocal(c)}
	if !c.Frees && len(c.Set)+len(c.Count) > 0 {
		for _, row := range c.Set {
			change.bytes += len(row.Value)
		}
		change.pages = depositPages(change.bytes, 1) + rowPages*int64(len(c.Set)+len(c.Count))
	}
	if err := r.store.do(ctx, change); err != nil {
		return fmt.Errorf("changing rows: %w", err)
	}
	return nil
}

// isLocal reports whether a change writes only rows that begin with table.Local.
func isLocal(c storage.RowChange) bool {
	return !slices.ContainsFunc(c.Set, func(r storage.Row) bool { return !strings.HasPrefix(r.Key, table.Local) }) &&
		!slices.ContainsFunc(c.Count, func(n storage.Count) bool { return !strings.HasPrefix(n.Key, table.Local) })
}

// change checks everything before it writes, because the writer commits what a refused task has written.
func (r *Rows) change(t *txn, c storage.RowChange) error {
	rows := format.RowsOf(t.tx)
	for _, want := range c.Expect {
		if got, err := r.value(rows, want.Key); err != nil || !bytes.Equal(got, want.Value) {
			return cmp.Or(err, storage.ErrChanged)
		}
	}
	counters, err := r.counted(rows, c.Count)
	if err != nil {
		return err
	}
	for _, row := range slices.Concat(c.Set, counters) {
		key := []byte(row.Key)
		if row.Value == nil {
			err = rows.Delete(key)
		} else {
			err = rows.Put(key, format.EncodeRow(key, row.Value))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// counted returns the counters after the additions. A damaged counter begins again at zero.
func (r *Rows) counted(rows tree, counts []storage.Count) ([]storage.Row, error) {
	counters := make([]storage.Row, len(counts))
	for i, c := range counts {
		text, _ := r.value(rows, c.Key)
		n, _ := strconv.ParseInt(string(text), 10, 64)
		n += c.Add
		if c.Add > 0 && c.Max > 0 && n > c.Max {
			return nil, storage.CountError{Key: c.Key}
		}
		counters[i].Key = c.Key
		if n > 0 {
			counters[i].Value = strconv.AppendInt(nil, n, 10)
		}
	}
	return counters, nil
}

// Age implements storage.Rows.
func (r *Rows) Age(_ context.Context, _ bool) (time.Duration, error) {
	return r.store.file.Age.Age(), nil
}

// SourceName implements storage.Rows.
func (r *Rows) SourceName(_ context.Context, from storage.Source) (string, error) {
	if s := r.store.shareOf(from); s != 0 {
		return strconv.Itoa(int(s)), nil
	}
	return "", nil
}
