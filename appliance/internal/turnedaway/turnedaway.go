// Package turnedaway counts the webhook requests that a relay has refused, so that a home computer learns of them
// although it was off for days.
//
// It counts in memory and writes seldom, so that a flood of requests causes few commits. It does not know what a
// status means, nor whether a hook is registered.
package turnedaway

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	// MaxEntries is how many entries a Tally keeps. The newest stay.
	MaxEntries = 100
	// keepTime is how long an entry is kept after its last request.
	keepTime = 7 * 24 * time.Hour
	// savePause is the shortest time between two writes of Run, and errorPause the time after one has failed.
	savePause  = 10 * time.Second
	errorPause = time.Minute
)

// Entry counts the requests to one hook that were refused with one status.
type Entry struct {
	Hook   storage.Hook
	Status int
	Count  int64
	Last   time.Time
}

// Tally has the entries of one home computer. Relays that share a store add to the same entries. It is safe for
// concurrent use. A nil Tally counts nothing.
type Tally struct {
	table   table.Table
	key     string // of its row
	now     func() time.Time
	changed chan struct{} // has space for one signal, which stands for any number

	saving  sync.RWMutex // held while entries are neither in unsaved nor in the row
	mu      sync.Mutex   // guards unsaved; never held while reading or writing
	unsaved []counted    // newest first
}

// counted is an entry that is not in the store yet.
type counted struct {
	Entry
	at time.Time // like Last, on the clock of the process, which does not jump
}

// New returns the Tally of a home computer. now returns the best known wall-clock time.
func New(rows storage.Rows, of storage.Computer, now func() time.Time) *Tally {
	return &Tally{table: table.Table{Rows: rows}, key: prefix + of.String(), now: now, changed: make(chan struct{}, 1)}
}

// Add counts a request. It does not write.
func (t *Tally) Add(hook storage.Hook, status int) {
	if t == nil {
		return
	}
	c := counted{Entry{hook, status, 1, t.now()}, time.Now()}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.addNewest(c)
}

// addNewest adds c to the unsaved entries. The caller holds the lock.
func (t *Tally) addNewest(c counted) {
	if i := slices.IndexFunc(t.unsaved, func(u counted) bool { return u.Hook == c.Hook && u.Status == c.Status }); i >= 0 {
		c.Count += t.unsaved[i].Count
		t.unsaved = slices.Delete(t.unsaved, i, i+1)
	}
	t.unsaved = slices.Insert(t.unsaved[:min(len(t.unsaved), MaxEntries-1)], 0, c)
	select {
	case t.changed <- struct{}{}:
	default: // the last signal has yet to be seen
	}
}

// Entries returns the entries of the last week, newest first, with what this relay has not written yet. A damaged
// row counts as empty.
func (t *Tally) Entries(ctx context.Context) (entries []Entry, err error) {
	if t == nil {
		return nil, nil
	}
	t.saving.RLock()
	defer t.saving.RUnlock()
	age, err := t.table.Now(ctx)
	if err != nil {
		return nil, err
	}
	var saved row
	if _, err := t.table.Read(ctx, t.key, &saved); errors.Is(err, storage.ErrDamaged) {
		saved = nil
	} else if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range saved.with(t.unsaved, age) {
		entries = append(entries, r.entry())
	}
	return entries, nil
}

// Run saves soon after requests were counted, until ctx ends. Call Save after the last Add.
func (t *Tally) Run(ctx context.Context) {
	for {
		select {
		case <-t.changed:
		case <-ctx.Done():
			return
		}
		pause := savePause
		// A write that is broken off may have happened, and would count twice.
		if t.Save(context.WithoutCancel(ctx)) != nil { // the store logs its own troubles
			pause = errorPause
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// Save writes what was counted since the last write. After an error, that stays in memory.
func (t *Tally) Save(ctx context.Context) error {
	t.saving.Lock()
	defer t.saving.Unlock()
	t.mu.Lock()
	taken := t.unsaved
	t.unsaved = nil
	t.mu.Unlock()
	if len(taken) == 0 {
		return nil
	}
	err := t.write(ctx, taken)
	if err != nil {
		t.putBack(taken)
	}
	return err
}

// putBack returns entries to the unsaved ones, behind those that were counted meanwhile.
func (t *Tally) putBack(taken []counted) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := slices.Concat(t.unsaved, taken)
	t.unsaved = nil
	for _, c := range slices.Backward(all) {
		t.addNewest(c)
	}
}
