package losses

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
)

// WhoseMailExpires returns the owners whose mail is about to expire. Like the next two methods, it leaves the errors of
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

// WhoseMailHasExpired returns the owners who have lost mail, the latest loss first.
func (r *Record) WhoseMailHasExpired(ctx context.Context) []did.ID {
	missed, expired := map[did.ID]int64{}, map[did.ID]int64{} // the time of the last
	for owner := range r.Owners.All() {
		for _, name := range namesOf(owner) {
			c, _ := r.tally.Get(ctx, keyOf(name))
			if c.Missed.N > 0 {
				missed[owner] = max(missed[owner], c.Missed.Last)
			}
			if c.Expired.N > 0 {
				expired[owner] = max(expired[owner], c.Expired.Last)
			}
		}
	}
	if len(missed) == 0 { // 9e60005 has not told the two apart
		missed = expired
	}
	return slices.SortedFunc(maps.Keys(missed), func(a, b did.ID) int { return cmp.Or(cmp.Compare(missed[b], missed[a]), cmp.Compare(a, b)) })
}
