// Package policyroom decides which policy records make room for another one, so that all engines
// decide alike. It does not know how they are stored.
package policyroom

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
)

const (
	// UseInterval is how old the recorded time of the last use may become. It limits the writes for a record
	// that handles mail all the time.
	UseInterval = 24 * time.Hour
	// keptFor is how long a record stays after the recorded time of its last use: 90 days after the real one.
	keptFor = 90*24*time.Hour + UseInterval
)

// Record is a stored policy record. K identifies it. S is its source; only the caps of all records apply to
// the zero value.
type Record[K any, S comparable] struct {
	Key  K
	From S
	Size int64         // that it counts with
	Set  time.Duration // age of the store at the last use: a change, or a message
}

// Owners says which recipients remove mail.
type Owners[K any] struct {
	InUse bool             // the recipient of the new record is known
	Has   func(key K) bool // reports whether the recipient of another record has removed mail

	Listed bool // the recipient of the new record is on the relay's list of owners
}

// withheld returns the part of a reserve that the new record must leave free.
func (o Owners[K]) withheld(reserve int64) int64 {
	switch {
	case o.Listed:
		return 0
	case o.InUse:
		return reserve / 2
	}
	return reserve
}

// room finds the records that must be removed so that a new one is below the caps.
type room[K any, S comparable] struct {
	all     int64          // bytes of all records, with the new one
	sources map[S]int64    // the same by source
	others  []Record[K, S] // all but the one that is replaced
	remove  []K
}

// Make returns the keys of the records that must be removed so that next is below the caps. It returns
// storage.ErrFull if too few may be removed. It changes the order of others, which must not have the record
// that next replaces.
//
// A record makes room only if it was not used for 90 days and its recipient removes no mail. A source takes
// space only from sources that have set at least as much: those with the most come first, and of each the
// record that was used longest ago.
func Make[K any, S comparable](others []Record[K, S], next Record[K, S], owners Owners[K], caps storage.PolicyCaps) (remove []K, err error) {
	r := &room[K, S]{all: next.Size, sources: map[S]int64{next.From: next.Size}, others: others}
	for _, p := range others {
		r.all += p.Size
		r.sources[p.From] += p.Size
	}
	caps.Bytes -= owners.withheld(caps.Reserve)
	caps.SourceBytes -= owners.withheld(caps.SourceReserve)
	var unknown S
	own := r.sources[next.From]
	if r.all <= caps.Bytes && (next.From == unknown || own <= caps.SourceBytes) {
		return nil, nil
	}
	r.chooseRemovable(next, owners)
	ofSource := func(p Record[K, S]) bool { return p.From == next.From }
	if next.From != unknown && !r.free(own-caps.SourceBytes, ofSource) {
		return nil, fmt.Errorf("the policies of one source: %w", storage.ErrFull)
	}
	if !r.free(r.all-caps.Bytes, func(Record[K, S]) bool { return true }) {
		return nil, fmt.Errorf("the policies of all recipients: %w", storage.ErrFull)
	}
	return r.remove, nil
}

// chooseRemovable leaves only the records that may make room for next in r.others, in the order in which
// they do so.
func (r *room[K, S]) chooseRemovable(next Record[K, S], owners Owners[K]) {
	own := r.sources[next.From]
	r.others = slices.DeleteFunc(r.others, func(p Record[K, S]) bool {
		return r.sources[p.From] < own || next.Set-p.Set < keptFor || owners.Has(p.Key)
	})
	slices.SortFunc(r.others, func(a, b Record[K, S]) int {
		return cmp.Or(cmp.Compare(r.sources[b.From], r.sources[a.From]), cmp.Compare(a.Set, b.Set))
	})
}

// free removes some of the records that match, until they had as many bytes as the excess. It reports whether
// there were enough.
func (r *room[K, S]) free(excess int64, match func(Record[K, S]) bool) bool {
	r.others = slices.DeleteFunc(r.others, func(p Record[K, S]) bool {
		if excess <= 0 || !match(p) {
			return false
		}
		r.remove = append(r.remove, p.Key)
		excess -= p.Size
		r.all -= p.Size
		return true
	})
	return excess <= 0
}
