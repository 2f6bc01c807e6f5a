package table

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Tx is a transaction. It reads its own writes. Its methods return no errors: after one, records seem to be missing,
// and the transaction fails with that error.
type Tx struct {
	ctx    context.Context
	table  Table
	read   map[string][]byte
	set    map[string][]byte
	counts map[string]storage.Count
	err    error
}

// Update calls change and commits what it has written, unless it returns an error. If a record that change has read is
// changed meanwhile, Update calls it again. Once Update returns nil, what was read and written survives a crash.
func (t Table) Update(ctx context.Context, change func(*Tx) error) error {
	return t.update(ctx, change, false)
}

// Free is like Update, for a small change that leads to less being stored. It works when the disk is full.
func (t Table) Free(ctx context.Context, change func(*Tx) error) error {
	return t.update(ctx, change, true)
}

// maxPause is the longest time between two tries of a transaction.
const maxPause = 100 * time.Millisecond

func (t Table) update(ctx context.Context, change func(*Tx) error, frees bool) error {
	for pause := time.Millisecond; ; pause = min(2*pause, maxPause) {
		tx := &Tx{ctx: ctx, table: t, read: map[string][]byte{}, set: map[string][]byte{}, counts: map[string]storage.Count{}}
		refusal := change(tx)
		if tx.err != nil {
			return tx.err
		}
		// The reads of a refusal are checked too: they may be from different moments.
		c := storage.RowChange{Expect: sortedRows(tx.read), Frees: frees}
		if refusal == nil && tx.Len() > 0 {
			if !tx.isLocal() {
				tx.Count(changesKey, 1, 0)
			}
			c.Set, c.Count = sortedRows(tx.set), tx.sortedCounts()
		}
		if err := t.Change(ctx, c); !errors.Is(err, storage.ErrChanged) {
			return cmp.Or(err, refusal)
		}
		time.Sleep(rand.N(pause)) // so that those who compete do not return together
	}
}

// isLocal reports whether the transaction changes only rows that begin with Local.
func (tx *Tx) isLocal() bool {
	return allLocal(maps.Keys(tx.set)) && allLocal(maps.Keys(tx.counts))
}

func allLocal(keys iter.Seq[string]) bool {
	for key := range keys {
		if !strings.HasPrefix(key, Local) {
			return false
		}
	}
	return true
}

func sortedRows(values map[string][]byte) (rows []storage.Row) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		rows = append(rows, storage.Row{Key: key, Value: values[key]})
	}
	return rows
}

func (tx *Tx) sortedCounts() []storage.Count {
	return slices.SortedFunc(maps.Values(tx.counts), func(a, b storage.Count) int { return cmp.Compare(a.Key, b.Key) })
}

// Get decodes a record into v, and reports whether it exists.
func (tx *Tx) Get(key string, v any) bool {
	value := tx.GetBytes(key)
	if value == nil {
		return false
	}
	tx.err = decode(value, v)
	return tx.err == nil
}

// GetBytes returns the value of a row as it is, or nil if it does not exist.
func (tx *Tx) GetBytes(key string) []byte {
	value, known := tx.set[key]
	if !known {
		value, known = tx.read[key]
	}
	if !known && tx.err == nil {
		value, tx.err = tx.table.Get(tx.ctx, key)
		tx.read[key] = value
	}
	if tx.err != nil {
		return nil
	}
	return value
}

// GetUnlessDamaged is like Get, for a record that can be made again. If the record is damaged, the transaction
// continues and may replace it. The value of v is then undefined.
func (tx *Tx) GetUnlessDamaged(key string, v any) (damaged bool) {
	if tx.err != nil || tx.Get(key, v) || !errors.Is(tx.err, storage.ErrDamaged) {
		return false
	}
	tx.err = nil
	delete(tx.read, key) // an engine cannot compare a damaged row
	return true
}

// Put stores v as a record.
func (tx *Tx) Put(key string, v any) {
	var value bytes.Buffer
	out := json.NewEncoder(&value)
	out.SetEscapeHTML(false) // a text of "<" would take six times its size
	tx.err = cmp.Or(tx.err, out.Encode(v))
	tx.set[key] = value.Bytes()
}

// PutBytes stores a value as it is. It must not be empty, nor change until the transaction ends.
func (tx *Tx) PutBytes(key string, value []byte) { tx.set[key] = value }

// Delete removes a row.
func (tx *Tx) Delete(key string) { tx.set[key] = nil }

// Count adds to a counter. If the transaction as a whole raises the counter above max, it fails with a
// storage.CountError. A max of zero is no limit. Transactions that only share counters do not compete.
func (tx *Tx) Count(key string, add, max int64) {
	tx.counts[key] = storage.Count{Key: key, Add: tx.counts[key].Add + add, Max: max}
}

// Len returns how many rows the transaction changes so far.
func (tx *Tx) Len() int { return len(tx.set) + len(tx.counts) }
