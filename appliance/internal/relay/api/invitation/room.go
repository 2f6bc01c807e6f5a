package invitation

import (
	"context"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/policy"
)

// policyTimeout is how long a page waits for the policies of its owner.
const policyTimeout = 5 * time.Second

// roomFor returns how many bytes the parts of one sender may take, or 0 if the owner gets no parts. If the policies
// cannot be read, the form still works without parts.
func (f Form) roomFor(ctx context.Context, owner did.ID) int64 {
	ctx, cancel := context.WithTimeout(ctx, policyTimeout)
	defer cancel()
	room := f.Room
	for stored, err := range f.Policies(ctx, owner) {
		if err != nil {
			return 0
		}
		switch record, err := policy.ParseRecord(stored.Document); {
		case err != nil: // deposits ignore an empty or a damaged record too
		case limitsMail(record):
			return 0
		case record.Policy != nil:
			room = f.Room / 2 // extra copies count too
		}
	}
	return room
}

// limitsMail reports whether a record limits the size or the lifetime of any mail. Parts would slip under a limit of
// size, and could expire before their message is sent.
func limitsMail(r *policy.Record) bool {
	limits := func(c *policy.Constraints) bool {
		return c != nil && *c != policy.Constraints{MaxReplicas: c.MaxReplicas}
	}
	if limits(r.Constraints) {
		return true
	}
	return r.Policy != nil && slices.ContainsFunc(r.Policy.Rules, func(rule policy.Rule) bool { return limits(rule.Constraints) })
}
