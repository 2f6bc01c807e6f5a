// Package tally keeps small records of what has gone wrong in the rows of a store: failed copies, and lost mail.
//
// It counts in memory and writes seldom, so that a flood of events causes few commits, and all it keeps is bounded. It does
// not know what the records mean.
package tally

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	// MaxUnsaved is how many records of strangers wait in memory, and as many of known owners.
	MaxUnsaved = 512
	// maxUnsavedListed is the same for the higher ranks, whose number no stranger decides.
	maxUnsavedListed = 16 << 10
	// recordsPerCommit is how many records Save writes together.
	recordsPerCommit = 128
	// errorPause is the time from a write that has failed to the next one.
	errorPause = time.Minute
)

// Events is a record of events.
type Events[T any] interface {
	comparable
	// Then returns the record after the later events.
	Then(later T) T
	// Stored returns what the store keeps of the record. Zero needs no room.
	Stored() T
}

// Tally is a Memo whose records sum up events. Relays that share a store add to the same records. It is safe for
// concurrent use.
type Tally[T Events[T]] struct {
	memo    Memo[T]
	rest    func(T) Record[T]
	changed chan struct{} // has space for one signal, which stands for any number

	saving   sync.RWMutex // held while records are neither in unsaved nor in the store
	restored atomic.Bool  // what earlier runs have set aside is taken back

	mu      sync.Mutex // guards the rest; never held while reading or writing
	unsaved map[string]Record[T]
	waiting [ranks]int // in unsaved
}

// New returns a Tally. Events that find no room count in the record that rest returns for them, which must have the
// rank Total. If rest is nil, they are dropped.
func New[T Events[T]](m Memo[T], rest func(events T) Record[T]) *Tally[T] {
	return &Tally[T]{memo: m, rest: rest, changed: make(chan struct{}, 1), unsaved: map[string]Record[T]{}}
}

// Add adds events to their records. It does not block.
func (t *Tally[T]) Add(events ...Record[T]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range events {
		t.add(e)
	}
	select {
	case t.changed <- struct{}{}:
	default: // the last signal has yet to be seen
	}
}

// add adds events to the unsaved ones. The caller holds mu.
func (t *Tally[T]) add(e Record[T]) {
	old, found := t.unsaved[e.Key]
	switch {
	case found:
		t.waiting[old.Rank]--
	case e.Rank < Listed && t.waiting[e.Rank] >= MaxUnsaved, e.Rank == Listed && t.waiting[Listed] >= maxUnsavedListed:
		if t.rest != nil {
			t.add(t.rest(e.Value))
		}
		return
	}
	e = then(old, e)
	t.unsaved[e.Key] = e
	t.waiting[e.Rank]++
}

// then returns r after the later events.
func then[T Events[T]](r, later Record[T]) Record[T] {
	return Record[T]{later.Key, max(r.Rank, later.Rank), r.Value.Then(later.Value)}
}

// Get returns a record, with what this relay has not saved yet. A damaged one counts as empty.
func (t *Tally[T]) Get(ctx context.Context, key string) (T, error) {
	t.restore(ctx)
	t.saving.RLock()
	defer t.saving.RUnlock()
	value, err := t.memo.Get(ctx, key)
	if errors.Is(err, storage.ErrDamaged) {
		err = nil
	}
	return t.withUnsaved(key, value), err
}

func (t *Tally[T]) withUnsaved(key string, saved T) T {
	t.mu.Lock()
	defer t.mu.Unlock()
	return saved.Then(t.unsaved[key].Value)
}

// All is like Get, for the records whose keys begin with a text. After an error it lacks some.
func (t *Tally[T]) All(ctx context.Context, prefix string) (all map[string]Record[T], failure error) {
	t.restore(ctx)
	t.saving.RLock()
	defer t.saving.RUnlock()
	all = map[string]Record[T]{}
	var zero T
	for r, err := range t.memo.each(ctx, prefix) {
		if r.Value != zero {
			all[r.Key] = r
		}
		failure = cmp.Or(failure, err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, events := range t.unsaved {
		if strings.HasPrefix(key, prefix) {
			all[key] = then(all[key], events)
		}
	}
	return all, failure
}

// Run saves soon after events were added, and at most once in a pause. It also removes old records. When ctx has ended,
// call Close after the last Add.
func (t *Tally[T]) Run(ctx context.Context, pause time.Duration) {
	t.restore(ctx)
	sweep := time.NewTimer(time.Minute)
	defer sweep.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-sweep.C:
			_ = t.memo.Sweep(ctx) // the store logs its own troubles
			sweep.Reset(time.Hour)
		case <-t.changed:
			wait := pause
			// A write that is broken off may have happened, and would count twice.
			if t.Save(context.WithoutCancel(ctx)) != nil {
				wait = errorPause
				t.Add()
			}
			times.Sleep(ctx, wait)
		}
	}
}

// Save writes what was added since the last write. After an error, that stays in memory.
func (t *Tally[T]) Save(ctx context.Context) error {
	if t.memo.Rows == nil {
		return nil
	}
	t.saving.Lock()
	defer t.saving.Unlock()
	for taken := t.take(); len(taken) > 0; {
		n := min(len(taken), recordsPerCommit)
		if err := t.write(ctx, func(*table.Tx) []Record[T] { return taken[:n] }); err != nil {
			t.putBack(taken)
			return err
		}
		taken = taken[n:]
	}
	return nil
}

// take removes the unsaved records from memory, and returns them, the highest rank first.
func (t *Tally[T]) take() []Record[T] {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.takeLocked()
}

func (t *Tally[T]) takeLocked() []Record[T] {
	taken := slices.SortedFunc(maps.Values(t.unsaved), func(a, b Record[T]) int {
		return cmp.Or(cmp.Compare(b.Rank, a.Rank), cmp.Compare(a.Key, b.Key))
	})
	t.unsaved = map[string]Record[T]{}
	t.waiting = [ranks]int{}
	return taken
}

// putBack returns records to the unsaved ones, before the events that were added meanwhile.
func (t *Tally[T]) putBack(taken []Record[T]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range slices.Concat(taken, t.takeLocked()) {
		t.add(e)
	}
}

// write adds events to their records in one transaction, which commits nothing if they change nothing.
func (t *Tally[T]) write(ctx context.Context, events func(*table.Tx) []Record[T]) error {
	now, err := t.memo.table().Now(ctx)
	if err != nil {
		return err
	}
	var witness storage.Row // a row that the transaction changes
	err = t.memo.table().Update(ctx, func(tx *table.Tx) error {
		witness = storage.Row{}
		var added [ranks]int64
		takeRoom := func(r Rank) bool {
			var n int64
			tx.GetUnlessDamaged(t.memo.counter(r), &n)
			if limit := t.memo.Limits[r].Max; limit > 0 && n+added[r] >= limit {
				return false
			}
			added[r]++
			return true
		}
		add := func(e Record[T]) bool {
			before := tx.Len()
			hasRoom := t.memo.change(tx, now, e.Key, e.Rank, func(old T) T { return old.Then(e.Value).Stored() }, takeRoom)
			if witness.Key == "" && tx.Len() > before {
				witness.Key = t.memo.Prefix + e.Key
			}
			return hasRoom
		}
		for _, e := range events(tx) {
			if !add(e) && t.rest != nil {
				add(t.rest(e.Value))
			}
		}
		if witness.Key != "" {
			witness.Value = tx.GetBytes(witness.Key)
		}
		return nil
	})
	// A server may have made a change that it does not confirm. Its events would count twice if they were written again.
	if errors.Is(err, storage.ErrUnavailable) && witness.Value != nil {
		if stored, _ := t.memo.Rows.Get(ctx, witness.Key); bytes.Equal(stored, witness.Value) {
			return nil
		}
	}
	return err
}
