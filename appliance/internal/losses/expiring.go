package losses

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/tally"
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
	warned       uint64 // as in counts
}

// runningOut returns the listed owners who have mail that is about to expire. It reads a mailbox only if that may be so.
func (r *Record) runningOut(ctx context.Context) (all []waiting, err error) {
	if r.Owners == nil {
		return nil, nil
	}
	err = r.inTurn(ctx, func() error {
		age, err := r.Rows.Age(ctx, false)
		if err != nil {
			return err
		}
		quiet := map[did.ID]time.Duration{}
		for owner := range r.Owners.All() {
			quiet[owner] = r.quiet[owner]
			if age < quiet[owner] {
				continue
			}
			w, until, err := r.inspect(ctx, owner)
			if err != nil {
				return err
			}
			quiet[owner] = age + until
			if w.Count > 0 {
				all = append(all, w)
			}
		}
		r.quiet = quiet
		return nil
	})
	return all, err
}

// inspect reads the mailbox of an owner. It also returns for how long that is not necessary again.
func (r *Record) inspect(ctx context.Context, owner did.ID) (w waiting, quiet time.Duration, err error) {
	name := storage.NameOf(string(owner))
	fetched := r.fetches.position(name) // first, because it moves from there to the tally
	c, err := r.tally.Get(ctx, mailboxKey(name))
	if err != nil {
		return w, 0, err
	}
	w.owner, w.warned = owner, c.Warned
	quiet = min(r.ShortestTTL/2, time.Hour) // for mail that has yet to arrive
	for m, err := range r.Mail.List(ctx, string(owner), "") {
		if err != nil {
			return w, 0, err
		}
		w.newest = m.Position
		if m.Shortened || m.Position <= max(fetched, c.Fetched) {
			continue
		}
		until := untilRunningOut(r.Now().Sub(m.Received), m.Left, r.LongestTTL)
		quiet = min(quiet, max(until, 0))
		if until > 0 {
			continue
		}
		w.last = m.Position
		w.Expiring = Sum(w.Expiring, expiring(m.Left))
	}
	return w, quiet, nil
}

// WarnOwners tells each listed owner once that its mail is about to expire. The next warning is about mail that has arrived
// after this one.
func (r *Record) WarnOwners(ctx context.Context) error {
	all, err := r.runningOut(ctx)
	for _, w := range all {
		text := fmt.Sprintf("You have mail that expires %s unless you fetch it.", w.In())
		if w.last > w.warned && r.Warn(ctx, string(w.owner), text) {
			r.tally.Add(event{Key: keyOf(string(w.owner)), Rank: tally.Listed, Value: counts{Warned: w.newest}})
		}
	}
	return err
}

// full counts the refusals at the mailboxes of listed owners that are still full.
func (r *Record) full(ctx context.Context) (sum status.Loss, err error) {
	if r.Owners == nil {
		return sum, nil
	}
	for owner := range r.Owners.All() {
		c, err := r.tally.Get(ctx, keyOf(string(owner)))
		if err != nil {
			return sum, err
		}
		if c.Refused.N == 0 {
			continue
		}
		full, err := r.isFull(ctx, owner, c.Refused.loss().Last)
		if err != nil {
			return sum, err
		}
		if full {
			sum = sum.Plus(c.Refused.loss())
		}
	}
	return sum, nil
}

// isFull reports whether the mail from before a refusal still takes a fifth of a mailbox. One sender is refused at a quarter,
// and anybody can cause a refusal with an envelope that is too large for an empty mailbox.
func (r *Record) isFull(ctx context.Context, owner did.ID, refused time.Time) (bool, error) {
	var held storage.Totals
	for m, err := range r.Mail.List(ctx, string(owner), "") {
		if err != nil || m.Received.After(refused) {
			return false, err
		}
		held.Bytes, held.Messages = held.Bytes+m.Size, held.Messages+1
		if 5*held.Bytes >= r.Caps.RecipientBytes || 5*held.Messages >= r.Caps.RecipientMessages {
			return true, nil
		}
	}
	return false, nil
}
