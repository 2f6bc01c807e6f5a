package losses

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// full returns the refusals at the mailboxes of listed owners that are still full, and those owners.
func (r *Record) full(ctx context.Context) (sum status.Loss, owners []did.ID, err error) {
	if r.Owners == nil {
		return sum, nil, nil
	}
	for owner := range r.Owners.All() {
		c, err := r.tally.Get(ctx, keyOf(string(owner)))
		if err != nil {
			return sum, owners, err
		}
		if c.Refused.N == 0 {
			continue
		}
		full, err := r.isFull(ctx, owner, c)
		if err != nil {
			return sum, owners, err
		}
		if full {
			sum = sum.Plus(c.Refused.loss())
			owners = append(owners, owner)
		}
	}
	return sum, owners, nil
}

// maxLastRefused is how many mailboxes of others than listed owners are watched. Anybody can fill one.
const maxLastRefused = 8

// lastRefused has the mailboxes that have last refused mail.
type lastRefused struct {
	mu  sync.Mutex // guards all
	all []refusing // the latest last
}

type refusing struct {
	mailbox did.ID
	refused count
}

func (l *lastRefused) add(mailbox did.ID, c count) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.all, func(r refusing) bool { return r.mailbox == mailbox }); i >= 0 {
		c = c.plus(l.all[i].refused)
		l.all = slices.Delete(l.all, i, i+1)
	}
	l.all = append(l.all[max(0, len(l.all)+1-maxLastRefused):], refusing{mailbox, c})
}

func (l *lastRefused) list() []refusing {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

// fullUnlisted returns the refusals at those of the watched mailboxes that are known to be still full.
func (r *Record) fullUnlisted(ctx context.Context) (sum status.Loss) {
	for _, m := range r.unlisted.list() {
		if full, _ := r.isFull(ctx, m.mailbox, counts{Refused: m.refused}); full { // the status of the store shows a failure
			sum = sum.Plus(m.refused.loss())
		}
	}
	return sum
}

// MaybeFull returns the refusals for others than listed owners, if the last is from an earlier run or another relay, and a
// store with these figures could still have the mail that caused it. The store keeps no DID by which to look at that mailbox.
func (r *Record) MaybeFull(ctx context.Context, store status.Store) status.Loss {
	if store.Failing || store.Oldest == nil {
		return status.Loss{}
	}
	c, _ := r.tally.Get(ctx, allUnlisted) // the status of the store shows a failure
	isWatched := slices.ContainsFunc(r.unlisted.list(), func(m refusing) bool { return m.refused.Last >= c.Refused.Last })
	if isWatched || store.Oldest.UnixMilli() > c.Refused.Last || !r.fills(storage.Totals{Bytes: store.Bytes, Messages: store.Messages}, c) {
		return status.Loss{}
	}
	return c.Refused.loss()
}

// isFull reports whether the mail from before the last refusal still fills a mailbox. Short-lived mail makes room by itself.
func (r *Record) isFull(ctx context.Context, owner did.ID, c counts) (bool, error) {
	var held storage.Totals
	for m, err := range r.Mail.List(ctx, string(owner), "") {
		if err != nil || m.Received.After(c.Refused.loss().Last) {
			return false, err
		}
		if m.Shortened {
			continue
		}
		held.Bytes += m.Size
		held.Messages++
		if r.fills(held, c) {
			return true, nil
		}
	}
	return false, nil
}

// fills reports whether mail takes a fifth of a cap that has not been raised since the last refusal in c. One sender is
// refused at a quarter, and anybody can cause a refusal with an envelope that is too large for an empty mailbox.
// If a sender's share of all mail is less than that quarter, four fifths of it are enough.
func (r *Record) fills(held storage.Totals, c counts) bool {
	isRaised := func(limit, limitThen int64) bool { return limit > cmp.Or(limitThen, limit) }
	maxBytes := min(r.Caps.RecipientBytes, cmp.Or(4*r.SourceBytes, r.Caps.RecipientBytes))
	bySize := 5*held.Bytes >= maxBytes && !isRaised(r.Caps.RecipientBytes, c.MaxBytes)
	byCount := 5*held.Messages >= r.Caps.RecipientMessages && !isRaised(r.Caps.RecipientMessages, c.MaxMessages)
	return bySize || byCount
}
