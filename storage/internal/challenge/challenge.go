// Package challenge keeps the live challenges of a relay in memory. Each can be consumed
// once before it expires. Their number is limited, in total and per client.
//
// It never writes to the disk, because clients that poll would wear out an SD card. An
// engine that keeps challenges over an orderly restart saves the result of Close and
// passes it to Restore. The package does not know what a challenge is for.
package challenge

import (
	"container/list"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

// Table is a set of live challenges.
type Table struct {
	max   int
	ttl   time.Duration
	clock storage.Clock

	mu     sync.Mutex // guards the fields below
	live   map[string]*list.Element
	order  list.List // of entry; all have the same TTL, so the oldest expires first
	usage  quota.Usage
	closed bool
}

type entry struct {
	text    string
	expires time.Duration // as the clock's Elapsed
	limits  []quota.Limit
}

// Saved is a challenge that was live when its table was closed.
type Saved struct {
	Text string
	TTL  time.Duration // that remained, above zero
}

// New returns an empty table that holds at most o.Caps.Challenges challenges,
// each for o.ChallengeTTL of elapsed time.
func New(o storage.Options) *Table {
	return &Table{max: o.Caps.Challenges, ttl: o.ChallengeTTL, clock: o.Clock, live: map[string]*list.Element{}, usage: quota.Usage{}}
}

// Issue makes text live. Until it is consumed or expires, it counts towards each of
// limits. Issue returns storage.ErrTooManyChallenges if the table is full or one of limits
// is reached, and storage.ErrClosed after Close.
func (t *Table) Issue(_ context.Context, text string, limits ...quota.Limit) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return fmt.Errorf("issuing a challenge: %w", storage.ErrClosed)
	}
	now := t.clock.Elapsed()
	t.removeExpired(now)
	if len(t.live) >= t.max || !t.usage.Allows(1, limits...) {
		return fmt.Errorf("issuing a challenge: %w", storage.ErrTooManyChallenges)
	}
	t.add(entry{text, now + t.ttl, slices.Clone(limits)})
	return nil
}

// Consume removes text and reports whether it was live. If several calls consume the same
// text at the same time, at most one of them returns true. After Close it returns
// storage.ErrClosed.
func (t *Table) Consume(_ context.Context, text string) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false, fmt.Errorf("consuming a challenge: %w", storage.ErrClosed)
	}
	e, known := t.live[text]
	if !known {
		return false, nil
	}
	t.remove(e)
	return e.Value.(entry).expires > t.clock.Elapsed(), nil
}

// Close closes the table and returns the live challenges, oldest first. They can no longer
// be consumed in this table, so it is safe to restore them in another.
func (t *Table) Close() []Saved {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil
	}
	t.closed = true
	now := t.clock.Elapsed()
	t.removeExpired(now)
	live := make([]Saved, 0, len(t.live))
	for e := t.order.Front(); e != nil; e = e.Next() {
		c := e.Value.(entry)
		live = append(live, Saved{Text: c.text, TTL: c.expires - now})
	}
	return live
}

// Restore makes the challenges live that an earlier table's Close returned, until the
// table is full. They count towards no limit per client, because limits are not saved. The
// caller must make sure that no challenge is restored twice.
func (t *Table) Restore(saved []Saved) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Elapsed()
	for _, c := range saved {
		if c.TTL > 0 && len(t.live) < t.max {
			t.add(entry{text: c.Text, expires: now + min(c.TTL, t.ttl)})
		}
	}
}

func (t *Table) add(c entry) {
	if e, known := t.live[c.text]; known {
		t.remove(e)
	}
	t.live[c.text] = t.order.PushBack(c)
	t.usage.Add(1, c.limits...)
}

func (t *Table) remove(e *list.Element) {
	c := t.order.Remove(e).(entry)
	delete(t.live, c.text)
	t.usage.Add(-1, c.limits...)
}

// removeExpired removes the expired challenges. Only Issue makes the table larger, so it is
// enough that Issue calls it.
func (t *Table) removeExpired(now time.Duration) {
	for e := t.order.Front(); e != nil && e.Value.(entry).expires <= now; e = t.order.Front() {
		t.remove(e)
	}
}
