package tally

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// Rank is the standing of the owner of a record. Each rank has room of its own, so that strangers cannot take the room of others.
type Rank uint8

// The ranks, lowest first.
const (
	Stranger Rank = iota
	Known         // an owner who has fetched mail
	Listed        // an owner on the relay's list, or a registered hook
	Total         // one of the few sums of other records
	ranks
)

// Limit is the room of a rank.
type Limit struct {
	Max  int64         // number of records; 0 means no limit
	Keep time.Duration // after the last change of a record
}

// Memo keeps a limited number of small records in the table of the store, each for a time after its last change. Without
// Rows it keeps none.
type Memo[T comparable] struct {
	Rows   storage.Rows
	Prefix string // of the keys; it begins with table.Local, so that a relay with such records can be the target of a migration
	Limits [ranks]Limit
}

// Record is a value with its key, which lacks the prefix.
type Record[T comparable] struct {
	Key   string `json:"key"`
	Rank  Rank   `json:"rank,omitzero"`
	Value T      `json:"value"`
}

// timed is a record in the table.
type timed[T comparable] struct {
	Until time.Duration `json:"until"` // as table.Table.Now has it
	Rank  Rank          `json:"rank,omitzero"`
	Value T             `json:"value"`
}

// at returns the value, or zero if its time is over.
func (e timed[T]) at(now time.Duration) (value T) {
	if now < e.Until {
		value = e.Value
	}
	return value
}

func (m Memo[T]) table() table.Table { return table.Table{Rows: m.Rows} }

// counter returns the key of the number of records with a rank.
func (m Memo[T]) counter(r Rank) string {
	key := table.Local + "count/" + m.Prefix
	if r != Stranger {
		key += strconv.Itoa(int(r))
	}
	return key
}

// Get returns a record, or zero.
func (m Memo[T]) Get(ctx context.Context, key string) (value T, err error) {
	var e timed[T]
	if m.Rows == nil {
		return value, nil
	}
	if found, err := m.table().Read(ctx, m.Prefix+key, &e); !found {
		return value, err
	}
	now, err := m.table().Now(ctx)
	return e.at(now), err
}

// Change replaces a stranger's record by what next returns for it. It returns storage.ErrFull if there are too many.
func (m Memo[T]) Change(ctx context.Context, key string, next func(T) T) error {
	if m.Rows == nil {
		return nil
	}
	now, err := m.table().Now(ctx)
	if err != nil {
		return err
	}
	return m.table().Update(ctx, func(tx *table.Tx) error {
		m.change(tx, now, key, Stranger, next, func(Rank) bool { return true }) // the counter refuses one too many
		return nil
	})
}

// change replaces a record, also a damaged one, and raises its rank if there is room. It reports false if the record is
// new, and takeRoom returns false.
func (m Memo[T]) change(tx *table.Tx, now time.Duration, key string, rank Rank, next func(T) T, takeRoom func(Rank) bool) bool {
	var e timed[T]
	if tx.GetUnlessDamaged(m.Prefix+key, &e) {
		e = timed[T]{Until: 1, Rank: rank} // it is counted already
	}
	value := next(e.at(now))
	found := e.Until != 0
	if value == e.at(now) {
		return true
	}
	if (!found || rank > e.Rank) && takeRoom(rank) {
		if found {
			tx.Count(m.counter(e.Rank), -1, 0)
		}
		tx.Count(m.counter(rank), 1, m.Limits[rank].Max)
		e.Rank = rank
		found = true
	}
	if found {
		tx.Put(m.Prefix+key, timed[T]{now + m.Limits[min(e.Rank, Total)].Keep, e.Rank, value})
	}
	return found
}

// each yields the records whose keys begin with a text. The value of one whose time is over is zero. An error is the last
// thing it yields.
func (m Memo[T]) each(ctx context.Context, prefix string) iter.Seq2[Record[T], error] {
	return func(yield func(Record[T], error) bool) {
		if m.Rows == nil {
			return
		}
		now, err := m.table().Now(ctx)
		if err != nil {
			yield(Record[T]{}, err)
			return
		}
		for row, err := range m.table().Scan(ctx, m.Prefix+prefix, "", rowsAtOnce) {
			var e timed[T]
			if err != nil {
				yield(Record[T]{}, err)
			} else if json.Unmarshal(row.Value, &e) == nil && !yield(Record[T]{row.Key[len(m.Prefix):], e.Rank, e.at(now)}, nil) {
				return
			}
		}
	}
}

// rowsAtOnce is how many records are read or removed together.
const rowsAtOnce = 64

// Sweep removes the records whose time is over.
func (m Memo[T]) Sweep(ctx context.Context) error {
	var over []string
	var zero T
	for r, err := range m.each(ctx, "") {
		if err != nil {
			return err
		}
		if r.Value == zero {
			over = append(over, r.Key)
		}
	}
	var failures error
	for some := range slices.Chunk(over, rowsAtOnce) {
		failures = errors.Join(failures, m.remove(ctx, some))
	}
	return failures
}

// remove removes the given records if they have expired.
func (m Memo[T]) remove(ctx context.Context, keys []string) error {
	now, err := m.table().Now(ctx)
	if err != nil {
		return err
	}
	return m.table().Free(ctx, func(tx *table.Tx) error {
		for _, key := range keys {
			if e := new(timed[T]); tx.Get(m.Prefix+key, e) && now >= e.Until {
				tx.Delete(m.Prefix + key)
				tx.Count(m.counter(e.Rank), -1, 0)
			}
		}
		return nil
	})
}
