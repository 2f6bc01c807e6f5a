package policyroom

import (
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Stock is what an engine has stored, before a change.
type Stock[K, S comparable] interface {
	// Sources returns the bytes that the records of each source count with. The caller does not change the map.
	Sources() (map[S]int64, error)
	// Each calls do for each record once.
	Each(do func(Record[K, S])) error
	// Find returns the records with these keys, in their order. A missing record has the size zero.
	Find(keys []K) ([]Found[K, S], error)
}

// Found is a record as it is stored now.
type Found[K, S comparable] struct {
	Record[K, S]
	OwnerUntil time.Duration // age of the store up to which its recipient counts as one that removes mail
}

// Change is a record that needs more space than before.
type Change[K, S comparable] struct {
	Next     Record[K, S]
	Replaced Record[K, S] // has the size zero if the scope is new
	All, Own int64        // bytes that are stored: of all records, and of those from the source of Next
	InUse    bool         // the recipient is known
	Listed   bool         // the recipient is on the relay's list of owners
}

// after returns the bytes of a source with the change, given its current bytes.
func (c Change[K, S]) after(source S, bytes int64) int64 {
	if source == c.Next.From {
		bytes += c.Next.Size
	}
	if source == c.Replaced.From {
		bytes -= c.Replaced.Size
	}
	return bytes
}

// excess returns by how many bytes the change exceeds the cap of its source, and the cap of all records.
func (c Change[K, S]) excess(caps storage.PolicyCaps) (own, all int64) {
	var unknown S
	if c.Next.From != unknown {
		own = c.after(c.Next.From, c.Own) - caps.SourceBytes + c.withheld(caps.SourceReserve)
	}
	return own, c.All + c.Next.Size - c.Replaced.Size - caps.Bytes + c.withheld(caps.Reserve)
}

// withheld returns the part of a reserve that the new record must leave free.
func (c Change[K, S]) withheld(reserve int64) int64 {
	switch {
	case c.Listed:
		return 0
	case c.InUse:
		return reserve / 2
	}
	return reserve
}

// Room finds the records that make room for changes. It reads nothing for a change below the caps. At a cap it reads
// all records once a day, and otherwise those that it would remove, so other processes may change the same store.
//
// The zero value is ready. A Room is not safe for concurrent use, and must be dropped if changes that it has seen are
// undone.
type Room[K, S comparable] struct{ idle idle[K, S] }

// maxAhead limits how many records are checked at once, besides those that are to be removed.
const maxAhead = 256

// Make returns the keys of the records that must be removed so that a change is below the caps. It returns
// storage.ErrFull if too few may be removed.
//
// A record makes room only if it was not used for 90 days and its recipient removes no mail. A source takes
// space only from sources that have set at least as much: those with the most come first, and of each the
// record that was used longest ago.
func (r *Room[K, S]) Make(c Change[K, S], stock Stock[K, S], caps storage.PolicyCaps) (remove []K, err error) {
	if own, all := c.excess(caps); own <= 0 && all <= 0 {
		return nil, nil
	}
	if err := r.idle.loadIfDue(stock, c.Next.Set); err != nil {
		return nil, err
	}
	for ahead := 0; ; ahead = min(2*ahead+1, maxAhead) {
		r.idle.advance(c.Next.Set)
		chosen := choice[K, S]{change: c, queues: r.idle.queues, taken: map[S]int{}}
		if err := chosen.make(stock, caps); err != nil {
			return nil, err
		}
		chosen.taken[chosen.last] += ahead
		if right, err := r.idle.check(stock, chosen.taken, c.Next.Set); err != nil {
			return nil, err
		} else if right {
			return chosen.remove, nil
		}
	}
}

// choice takes records from the fronts of the queues, and leaves the queues as they are.
type choice[K, S comparable] struct {
	change Change[K, S]
	queues map[S][]Record[K, S]
	taken  map[S]int // how many records of each queue
	last   S         // source of the last one
	remove []K
	freed  int64 // bytes
}

func (c *choice[K, S]) make(stock Stock[K, S], caps storage.PolicyCaps) (err error) {
	own, all := c.change.excess(caps)
	for c.freed < own {
		p, ok := c.front(c.change.Next.From)
		if !ok {
			return fmt.Errorf("the policies of one source: %w", storage.ErrFull)
		}
		c.take(p)
	}
	var sources map[S]int64
	if c.freed < all && len(c.queues) > 0 {
		if sources, err = stock.Sources(); err != nil {
			return err
		}
	}
	for c.freed < all {
		p, ok := c.best(sources)
		if !ok {
			return fmt.Errorf("the policies of all recipients: %w", storage.ErrFull)
		}
		c.take(p)
	}
	return nil
}

// front returns the next record of a source. It skips the one that is replaced.
func (c *choice[K, S]) front(source S) (p Record[K, S], ok bool) {
	for queue := c.queues[source]; c.taken[source] < len(queue); c.taken[source]++ {
		if p := queue[c.taken[source]]; p.Key != c.change.Next.Key {
			return p, true
		}
	}
	return p, false
}

// best returns the record of any source that makes room next.
func (c *choice[K, S]) best(sources map[S]int64) (best Record[K, S], found bool) {
	most := c.change.after(c.change.Next.From, c.change.Own)
	for source := range c.queues {
		bytes := c.change.after(source, sources[source])
		if p, ok := c.front(source); ok && (bytes > most || bytes == most && (!found || p.Set < best.Set)) {
			best, found, most = p, true, bytes
		}
	}
	return best, found
}

func (c *choice[K, S]) take(p Record[K, S]) {
	c.taken[p.From]++
	c.last, c.remove, c.freed = p.From, append(c.remove, p.Key), c.freed+p.Size
}
