package receiving

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/policy"
)

// originAt returns how the policies that other relays have shown in this read bring mail to a relay. The result is the zero
// value for a relay to which senders write. It is also for an old address, because read does not ask for those policies.
func (a adviser) originAt(address string) (o wallet.Origin) {
	if a.isOld || a.losses == nil || !a.isOutsideAddress(address) {
		return o
	}
	return a.losses.origin(address)
}

// originIn returns how the policies at the relays that have shown theirs bring mail to the relay at address.
func (a adviser) originIn(ctx context.Context, found []findings, address string) (o wallet.Origin) {
	for _, f := range found {
		var shown wallet.Origin
		shown.Add(f.rules, f.address, address)
		if !f.hasShownRules || shown == (wallet.Origin{}) {
			continue
		}
		if more, isWhole := a.forwardingRules(ctx, f.address); isWhole {
			o.Add(slices.Concat(f.rules, more), f.address, address)
		}
	}
	return o
}

// originTimeout limits a question that a warning waits for.
func (a adviser) originTimeout(address string) time.Duration { return a.noticeTimeout(address) / 5 }

// forwardingRules returns the rules of the personas that forward mail, by a relay's report. A sender can choose a persona
// that the owner's address lacks.
func (a adviser) forwardingRules(ctx context.Context, address string) (rules []policy.Rule, isWhole bool) {
	ctx, cancel := context.WithTimeout(ctx, a.originTimeout(address))
	defer cancel()
	report, err := a.reportAt(ctx, address)
	if client.Temporary(err) {
		return nil, false
	}
	for _, persona := range report.Forwarding {
		record, _, err := a.policyAt(ctx, address, persona)
		if err != nil {
			return nil, false
		}
		rules = append(rules, rulesOf(record)...)
	}
	return rules, ctx.Err() == nil
}

// isOutsideAddress reports whether senders write to other relays than this one. If the owner's DID does not contain its
// relays, the first in the list counts as its address.
func (a adviser) isOutsideAddress(relay string) bool {
	named := wallet.EndpointsIn(a.owner.DID())
	if listed := a.owner.Relays(); len(named) == 0 && len(listed) > 0 {
		named = listed[:1]
	}
	return len(named) > 0 && !wallet.IsListed(named, relay)
}

// askOthers returns the present rules at all relays except one, for --follow: a relay that has answered earlier may be gone.
func (a adviser) askOthers(ctx context.Context, except string) []findings {
	others := slices.DeleteFunc(slices.Clone(a.relays), func(address string) bool { return address == except })
	found := make([]findings, len(others))
	var asking sync.WaitGroup
	for i, address := range others {
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, a.originTimeout(address))
			defer cancel()
			record, _, err := a.policyAt(ctx, address, "")
			rules, _, _, errPersona := a.personasAt(ctx, address)
			found[i] = findings{address: address, rules: append(rules, rulesOf(record)...), hasShownRules: cmp.Or(err, errPersona, ctx.Err()) == nil}
		})
	}
	asking.Wait()
	return found
}
