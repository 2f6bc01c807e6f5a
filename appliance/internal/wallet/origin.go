package wallet

import (
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/policy"
)

// Origin says how the policies at other relays bring mail to a relay. The zero value stands for an unknown origin.
type Origin struct {
	Copied    bool // another relay sends mail that it also keeps
	Forwarded bool // another relay sends mail that it may not keep
}

// Add notes what the rules at the relay from send to the mailbox at the relay to.
func (o *Origin) Add(rules []policy.Rule, from, to string) {
	isFrom := func(t policy.Target) bool {
		return t.ServiceDID == policy.Here || transport.SameRelay(t.Describe(), from)
	}
	isTo := func(t policy.Target) bool { return !isFrom(t) && transport.SameRelay(t.Describe(), to) }
	for _, rule := range rules {
		plan := rule.Action
		for _, s := range plan.Steps {
			if s.Type == policy.Archive || !slices.ContainsFunc(s.Targets, isTo) {
				continue
			}
			// A standby, or a step that follows a failure, may get the only envelope.
			isCopy := alwaysStoresAt(plan, isFrom) && storesAt(s, isTo) && isReached(plan, s.ID, policy.Always, policy.Success)
			o.Copied = o.Copied || isCopy
			o.Forwarded = o.Forwarded || !isCopy
		}
	}
}

// expiryNote returns the words that follow a count of expired mail. Forwarded mail is a plain loss.
func (o Origin) expiryNote() string {
	if o.Copied && !o.Forwarded {
		return "; that mail may have been copies"
	}
	return ""
}

// refusalNote returns the words that follow a count of refusals.
func (o Origin) refusalNote() string {
	const note = "; that mail may have been %s from another relay of yours, which tries again"
	switch {
	case o.Copied && o.Forwarded:
		return fmt.Sprintf(note, "copied or forwarded")
	case o.Copied:
		return fmt.Sprintf(note, "copies")
	case o.Forwarded:
		return fmt.Sprintf(note, "forwarded")
	}
	return ""
}
