package losses

import (
	"context"
	"iter"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// untilRunningOut returns the time until something has a seventh of its life left. The life is measured, because the
// settings may have changed since its arrival, and limited, because the clock may have been wrong.
func untilRunningOut(waited, left, longest time.Duration) time.Duration {
	return left - min(left+max(waited, 0), max(longest, left))/7
}

// Sum returns what is about to expire in two places.
func Sum(a, b status.Expiring) status.Expiring {
	if a.Count == 0 || b.Count > 0 && b.SecondsLeft < a.SecondsLeft {
		a.SecondsLeft = b.SecondsLeft
	}
	a.Count += b.Count
	return a
}

func expiring(left time.Duration) status.Expiring {
	return status.Expiring{Count: 1, SecondsLeft: int64(left / time.Second)}
}

// ExpiringDeliveries counts those in a list, oldest first, that have at most a seventh of their life left.
func (r *Record) ExpiringDeliveries(all iter.Seq2[storage.StoredDelivery, error]) (sum status.Expiring, err error) {
	for d, err := range all {
		if err != nil || untilRunningOut(r.Now().Sub(d.Received), d.Left, r.LongestTTL) > 0 {
			return sum, err
		}
		sum = Sum(sum, expiring(d.Left))
	}
	return sum, nil
}

// waiting is the mail of an owner that is about to expire.
type waiting struct {
	owner did.ID
	status.Expiring
	last, newest uint64 // positions of the last such message, and of the last in the mailbox
	fetched      uint64 // as in counts

	at, until time.Duration // the store's age when the mailbox was read, and until which that is not necessary again
}

const (
	// A mailbox with so many messages, of which some are about to expire, is read once in rereadLarge or after a fetch.
	largeMailbox = 200
	rereadLarge  = time.Minute
)

// runningOut returns the mail of listed owners that is about to expire. It reads a mailbox only if that may have changed.
func (r *Record) runningOut(ctx context.Context) (all []waiting, err error) {
	if r.Owners == nil {
		return nil, nil
	}
	err = r.inspecting.do(ctx, func() error {
		age, err := r.Rows.Age(ctx, false)
		if err != nil {
			return err
		}
		r.forgetAfterOutage(age)
		inspected := map[did.ID]waiting{}
		for owner := range r.Owners.All() {
			w, err := r.current(ctx, owner, age)
			if err != nil {
				return err
			}
			inspected[owner] = w
			if w.Count > 0 {
				w.SecondsLeft = max(w.SecondsLeft-int64((age-w.at)/time.Second), 0)
				all = append(all, w)
			}
		}
		r.inspected = inspected
		return nil
	})
	return all, err
}

// forgetAfterOutage has all mailboxes read again if time has passed that the age lacks. The store's server may have counted it.
func (r *Record) forgetAfterOutage(age time.Duration) {
	origin := r.Now().Round(0).Add(-age) // without the monotonic clock, which may stop too
	if origin.Sub(r.origin).Abs() > time.Second {
		r.inspected, r.origin = nil, origin
	}
}

// current returns the last result of inspect for an owner if it still holds, and otherwise a new one.
func (r *Record) current(ctx context.Context, owner did.ID, age time.Duration) (waiting, error) {
	w := r.inspected[owner]
	if age < w.until && w.Count == 0 {
		return w, nil
	}
	name := storage.NameOf(string(owner))
	fetched := r.fetches.position(name) // first, because it moves from there to the tally
	c, err := r.tally.Get(ctx, mailboxKey(name))
	if err != nil {
		return w, err
	}
	fetched = max(fetched, c.Fetched)
	if age < w.until && fetched == w.fetched {
		return w, nil
	}
	return r.inspect(ctx, waiting{owner: owner, fetched: fetched, at: age})
}

// inspect reads the mailbox of w, and fills in the rest.
func (r *Record) inspect(ctx context.Context, w waiting) (waiting, error) {
	quiet := min(r.ShortestTTL/2, time.Hour) // mail that has yet to arrive does not run out before
	messages := 0
	for m, err := range r.Mail.List(ctx, string(w.owner), "") {
		if err != nil {
			return w, err
		}
		w.newest = m.Position
		messages++
		if m.Shortened || m.Position <= w.fetched {
			continue
		}
		until := untilRunningOut(r.Now().Sub(m.Received), m.Left, r.LongestTTL)
		quiet = min(quiet, max(until, 0))
		if until <= 0 {
			w.Expiring = Sum(w.Expiring, expiring(m.Left))
			w.last = m.Position
		}
	}
	if w.Count > 0 && messages >= largeMailbox {
		quiet = min(rereadLarge, r.ShortestTTL/7)
	}
	w.until = w.at + quiet
	return w, nil
}
