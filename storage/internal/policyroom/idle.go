package policyroom

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// reloadAfter is for how long one reading of all records serves. It must be less than keptFor. More would keep more
// records in memory.
const reloadAfter = 24 * time.Hour

// idle has all records that may make room until the next reading, because a record that is written later stays for
// longer than that. It may also have records that were since used, changed or removed.
type idle[K, S comparable] struct {
	from, until time.Duration        // ages of the store between which it is complete
	waiting     []Found[K, S]        // that may not make room yet, sorted by free
	queues      map[S][]Record[K, S] // that may, by source, sorted by Set; none is empty
}

// free returns the age of the store from which a record may make room.
func (f Found[K, S]) free() time.Duration { return max(f.Set+keptFor, f.OwnerUntil) }

func (i *idle[K, S]) loadIfDue(stock Stock[K, S], now time.Duration) error {
	if i.from <= now && now < i.until {
		return nil
	}
	loaded := idle[K, S]{from: now, until: now + reloadAfter, queues: map[S][]Record[K, S]{}}
	err := stock.Each(func(p Record[K, S]) {
		if f := (Found[K, S]{Record: p}); f.free() < loaded.until {
			loaded.waiting = append(loaded.waiting, f)
		}
	})
	if err != nil {
		return err
	}
	slices.SortFunc(loaded.waiting, func(a, b Found[K, S]) int { return cmp.Compare(a.free(), b.free()) })
	*i = loaded
	return nil
}

// advance moves the records that may make room now to their queues.
func (i *idle[K, S]) advance(now time.Duration) {
	for ; len(i.waiting) > 0 && i.waiting[0].free() <= now; i.waiting = i.waiting[1:] {
		p := i.waiting[0].Record
		queue := i.queues[p.From]
		i.queues[p.From] = slices.Insert(queue, sort.Search(len(queue), func(n int) bool { return queue[n].Set > p.Set }), p)
	}
	if len(i.waiting) == 0 {
		i.waiting = nil // frees the array
	}
}

// check reports whether the records at the front of each queue are still as they were, and may make room. It takes
// the others out. fronts gives their number for each queue.
func (i *idle[K, S]) check(stock Stock[K, S], fronts map[S]int, now time.Duration) (right bool, err error) {
	right = true
	for source, n := range fronts {
		queue := i.queues[source]
		n = min(n, len(queue))
		if n == 0 {
			continue
		}
		kept, err := i.sift(stock, queue[:n], now)
		if err != nil {
			return false, err
		}
		queue, right = queue[n-len(kept):], right && len(kept) == n
		copy(queue, kept)
		i.queues[source] = queue
		if len(queue) == 0 {
			delete(i.queues, source)
		}
	}
	return right, nil
}

// sift returns the records that stay in their queue. Of the others, it lets those wait that may make room later.
func (i *idle[K, S]) sift(stock Stock[K, S], records []Record[K, S], now time.Duration) (kept []Record[K, S], err error) {
	keys := make([]K, len(records))
	for n, p := range records {
		keys[n] = p.Key
	}
	found, err := stock.Find(keys)
	if err != nil {
		return nil, err
	}
	for n, f := range found {
		switch {
		case f.Record == records[n] && f.free() <= now:
			kept = append(kept, f.Record)
		case f.Size > 0 && f.free() < i.until:
			i.waiting = slices.Insert(i.waiting, sort.Search(len(i.waiting), func(n int) bool { return i.waiting[n].free() > f.free() }), f)
		}
	}
	return kept, nil
}
