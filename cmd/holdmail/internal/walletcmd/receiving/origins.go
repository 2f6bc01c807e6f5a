package receiving

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// originAt returns how the policies that other relays have shown in this read bring mail to a relay. It returns nothing for
// a relay to which senders write, and for an old address, whose policies no read asks for.
func (a adviser) originAt(address string) (o wallet.Origin) {
	if a.isOld || a.losses == nil || !a.isOutsideAddress(address) {
		return o
	}
	for _, f := range a.losses.findings() {
		o.Add(f.rules, f.address, address)
	}
	return o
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
// A warning waits for the result, so each relay gets only a fifth of its usual time.
func (a adviser) askOthers(ctx context.Context, except string) []findings {
	others := slices.DeleteFunc(slices.Clone(a.relays), func(address string) bool { return address == except })
	found := make([]findings, len(others))
	var asking sync.WaitGroup
	for i, address := range others {
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, a.noticeTimeout(address)/5)
			defer cancel()
			record, _, err := a.policyAt(ctx, address, "")
			rules, _, _, errPersona := a.personasAt(ctx, address)
			if cmp.Or(err, errPersona, ctx.Err()) == nil {
				found[i] = findings{address: address, rules: append(rules, rulesOf(record)...)}
			}
		})
	}
	asking.Wait()
	return found
}
