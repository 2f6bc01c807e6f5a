package losses

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
)

// WhoseMailExpires returns the owners whose mail is about to expire. Like the next methods, it leaves the errors of
// the store to All.
func (r *Record) WhoseMailExpires(ctx context.Context) (owners []did.ID) {
	all, _ := r.runningOut(ctx)
	for _, w := range all {
		owners = append(owners, w.owner)
	}
	slices.Sort(owners)
	return owners
}

// WhoseMailboxIsFull returns the owners whose mailbox has refused mail, and is still full.
func (r *Record) WhoseMailboxIsFull(ctx context.Context) []did.ID {
	_, owners, _ := r.full(ctx)
	slices.Sort(owners)
	return owners
}

// WhoseMailHasExpired returns the owners whose mail has expired, the latest loss first.
func (r *Record) WhoseMailHasExpired(ctx context.Context) []did.ID {
	if owners := r.whoHas(ctx, func(c counts) count { return c.Missed }); len(owners) > 0 {
		return owners
	}
	return r.whoHas(ctx, func(c counts) count { return c.Expired }) // release 4 did not tell the two apart
}

// WhoseMailWasRefused returns the owners for whose mail there was no room, the latest loss first.
func (r *Record) WhoseMailWasRefused(ctx context.Context) []did.ID {
	return r.whoHas(ctx, func(c counts) count { return c.NoRoom })
}

func (r *Record) whoHas(ctx context.Context, loss func(counts) count) []did.ID {
	last := map[did.ID]int64{}
	for owner := range r.Owners.All() {
		for _, name := range namesOf(owner) {
			if c, _ := r.tally.Get(ctx, keyOf(name)); loss(c).N > 0 {
				last[owner] = max(last[owner], loss(c).Last)
			}
		}
	}
	return slices.SortedFunc(maps.Keys(last), func(a, b did.ID) int { return cmp.Or(cmp.Compare(last[b], last[a]), cmp.Compare(a, b)) })
}
