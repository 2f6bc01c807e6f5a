package losses

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
)

// turn is a lock with space for one element.
type turn chan struct{}

// do calls f while it holds the lock, unless ctx ends before.
func (t turn) do(ctx context.Context, f func() error) error {
	select {
	case t <- struct{}{}:
		defer func() { <-t }()
		return f()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// update removes what has expired, and counts it together with what deposits have removed.
func (r *Record) update(ctx context.Context) error {
	return r.updating.do(ctx, func() error { return r.countExpired(ctx) })
}

// clientPatience is how long the call of a client waits for the record to be up to date.
const clientPatience = 3 * time.Second

// updateBriefly is update for the call of a client. A store that is slow or cannot write still has the earlier counts.
func (r *Record) updateBriefly(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, clientPatience)
	defer cancel()
	_ = r.update(ctx) // All reports what goes wrong
}

func (r *Record) countExpired(ctx context.Context) error {
	errRemove := r.RemoveExpired(ctx)
	if IsDown(errRemove) {
		return errRemove
	}
	listed := sync.OnceValue(r.listedNames)
	err := r.tally.Absorb(ctx, storage.ExpiredRows, func(row storage.Row, get func(key string) counts) (events []event) {
		all, _ := storage.ParseExpired(row.Value) // a damaged row is removed
		for _, e := range all {
			if e.Delivery {
				c := counts{Expired: one(e.At)}
				events = append(events, total(allWebhooks, c), ofHook(storage.Hook(e.Name), c))
				continue
			}
			events = append(events, mailEvents(e, max(r.fetches.positionBefore(e), get(mailboxKey(e.Name)).Fetched), listed())...)
		}
		return events
	})
	return cmp.Or(errRemove, err, r.migrateTurnedAway(ctx))
}

// mailEvents returns the events for a message that has expired in a mailbox that was fetched up to a position.
func mailEvents(e storage.ExpiredCopy, fetched uint64, listed map[storage.Name]bool) []event {
	c := counts{Expired: one(e.At)}
	if e.Position <= fetched {
		c = counts{Left: one(e.At)}
	}
	events := []event{total(allMail, c), {Key: mailboxKey(e.Name), Value: c}}
	waits, isListed := listed[e.Name]
	switch {
	case isListed:
		events[1].Rank = tally.Listed
	case e.Known:
		events[1].Rank = tally.Known
	}
	if waits && !e.Shortened && c.Expired.N > 0 {
		events[1].Value.Missed = c.Expired
		events = append(events, ofListed(c))
	}
	return events
}

// listedNames returns the names of the listed owners' mailboxes, each with whether its mail waits for the owner. The mail in
// an archive does not: it is meant to stay until it expires.
func (r *Record) listedNames() map[storage.Name]bool {
	names := map[storage.Name]bool{}
	if r.Owners == nil {
		return names
	}
	for owner := range r.Owners.All() {
		names[storage.NameOf(mailbox.ArchiveOf(string(owner)))] = false
		for _, name := range namesOf(owner) {
			names[storage.NameOf(name)] = true
		}
	}
	return names
}
