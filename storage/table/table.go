// Package table keeps JSON records and counters in the rows of any engine, with transactions that work across
// the relays that share the engine.
//
// It does not know what the records mean, and removes none by itself.
//
// This package is a part of the program holdmail. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
package table

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Table is the rows of one store. It is safe for concurrent use.
type Table struct{ storage.Rows }

// Local begins the keys of records that belong to one store. A copy neither takes them along nor looks at the local
// records of its target.
const Local = "#"

// Keys of the table's own rows. All other keys are ASCII, and begin with a letter or with Local.
const (
	changesKey = "!changes" // counts the transactions in this store; a fresh copy has none
	offsetKey  = "!offset"  // what Now adds to the age of the store; only a copy has it
	firstKey   = "A"
	endKey     = "\xff"
)

// Now returns the time on a clock that never jumps, and goes on where it was if the table is copied to another store.
func (t Table) Now(ctx context.Context) (time.Duration, error) {
	var offset time.Duration
	if _, err := t.Read(ctx, offsetKey, &offset); err != nil {
		return 0, err
	}
	age, err := t.Age(ctx, false)
	return age + offset, err
}

// Read decodes a record or a counter into v, and reports whether it exists.
func (t Table) Read(ctx context.Context, key string, v any) (bool, error) {
	value, err := t.Get(ctx, key)
	if value == nil {
		return false, err
	}
	err = decode(value, v)
	return err == nil, err
}

func decode(value []byte, v any) error {
	if err := json.Unmarshal(value, v); err != nil {
		return fmt.Errorf("a record cannot be decoded: %w", storage.ErrDamaged)
	}
	return nil
}

// Scan yields the rows whose keys begin with prefix, from the key prefix+from on. It reads page rows at a time,
// and holds no transaction in between. An error is the last thing it yields.
func (t Table) Scan(ctx context.Context, prefix, from string, page int) iter.Seq2[storage.Row, error] {
	return func(yield func(storage.Row, error) bool) {
		for next := prefix + from; ; {
			rows, err := t.Range(ctx, next, prefix+endKey, page)
			if err != nil {
				yield(storage.Row{}, err)
				return
			}
			for _, row := range rows {
				if !yield(row, nil) {
					return
				}
			}
			if len(rows) < page {
				return
			}
			next = After(rows[page-1].Key)
		}
	}
}

// After returns the first possible key that comes after key.
func After(key string) string { return key + "\x00" }

// recordsPerPage is how many records are read at a time.
const recordsPerPage = 32

// Records yields the decoded values of the rows that Scan yields.
func Records[T any](ctx context.Context, t Table, prefix, from string) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for row, err := range t.Scan(ctx, prefix, from, recordsPerPage) {
			var v T
			if err == nil {
				err = decode(row.Value, &v)
			}
			if !yield(v, err) || err != nil {
				return
			}
		}
	}
}

// ReadAll returns the records that exist of those with prefix and one of the names as their key, each once. It reads
// ranges, so a long list of invented names needs few calls of the engine.
func ReadAll[T any](ctx context.Context, t Table, prefix string, names []string) (all []T, err error) {
	for names = slices.Compact(slices.Sorted(slices.Values(names))); len(names) > 0; {
		rows, err := t.Range(ctx, prefix+names[0], After(prefix+names[len(names)-1]), recordsPerPage)
		if len(rows) == 0 {
			return all, err
		}
		for _, row := range rows {
			i, wanted := slices.BinarySearch(names, row.Key[len(prefix):])
			names = names[i:]
			if !wanted {
				continue
			}
			var v T
			if err := decode(row.Value, &v); err != nil {
				return nil, err
			}
			all = append(all, v)
			names = names[1:]
		}
	}
	return all, nil
}
