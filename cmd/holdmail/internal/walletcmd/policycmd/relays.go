package policycmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/typed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// maxUnread limits the places that are named for one policy, which may come from a hostile relay.
const maxUnread = 4

// addRelay adds the target of a forward to the relays of the identity, or warns that read will not look there. The
// policy is set by then, so a failure is no error.
func (f policyForwardTo) addRelay(ctx context.Context, a account, target policy.Target) {
	file, _ := wallet.IdentityFile(f.Identity) // it has been opened
	inUse := f.relaysInUse(a)
	address, shown := f.To, typed.Line(f.To)
	if strings.HasPrefix(f.To, "did:") {
		// The target has the DID that the user has typed. For a URL it has one that the other relay has chosen.
		address = target.Describe()
		shown = terminal.Line(address)
		if !wallet.IsListed(inUse, address) && !f.isRelay(ctx, a.owner, address) {
			cli.Warn("your mail goes to %s", UnreadText(f.To, file, inUse))
			return
		}
	}
	if wallet.IsListed(inUse, address) {
		return
	}
	switch err := addToList(file, a.owner.DID(), inUse, address); {
	case err == nil:
		fmt.Fprintf(os.Stderr, "holdmail: added %s to \"holdmail identity relays\", so read and fetch call it too\n", shown)
		warnOfOtherName(address, target.Describe())
		warnOfOtherName(a.address, a.relay.Audience)
	case len(inUse) >= wallet.MaxRelays:
		cli.Warn("your mail goes to %s", UnreadText(address, file, inUse))
	default:
		cli.Warn("read will not look at %s, which cannot be added to \"holdmail identity relays\" (%v); to get that mail, run: holdmail read --relay %s%s",
			address, err, terminal.ShellWord(address), fileFlag("--identity", file))
	}
}

// warnOfOtherName warns if a relay has a public name other than its address, at which wallet.OneOf keeps read from calling it.
func warnOfOtherName(address, name string) {
	if host := cli.HostOf(address); cli.IsHTTP(name) && !cli.IsThisMachine(host) && host != cli.HostOf(name) {
		cli.Warn("%s calls itself %s: with several relays, \"holdmail identity relays\" needs the public URL of each", address, name)
	}
}

// relaysInUse returns the relays of an account's identity. Without a list or an address, those are the relay of this
// machine and the account's.
func (f policyFlags) relaysInUse(a account) []string {
	if relays := wallet.RelaysOf(a.owner); len(relays) > 0 {
		return relays
	}
	local, err := cli.RelayFlags{}.Address()
	if err != nil || !transport.NewNetwork("").HasRelay() || transport.SameRelay(local, a.address) {
		return []string{a.address}
	}
	return []string{local, a.address}
}

// isRelay reports whether a relay answers at an address. Other agents take envelopes too, and have none to fetch.
func (f policyFlags) isRelay(ctx context.Context, owner *identity.Identity, address string) bool {
	if !cli.IsHTTP(address) {
		return false
	}
	relay, err := wallet.NetworkOf(owner, f.Socks).Relay(ctx, address)
	if err == nil {
		_, err = relay.Endpoint(ctx)
	}
	return err == nil || client.Temporary(err)
}

// addToList adds a relay to the list in the identity file of owner. inUse stands for a list that is empty.
func addToList(file string, owner did.ID, inUse []string, address string) error {
	saved, err := identity.Open(file) // the calls to the relays have taken a while
	if err != nil {
		return err
	}
	if saved.DID() != owner {
		return errors.New("the file has another identity by now")
	}
	if len(saved.Relays()) > 0 {
		inUse = saved.Relays()
	}
	if wallet.IsListed(inUse, address) {
		return nil
	}
	relays := append(slices.Clone(inUse), address)
	if err := wallet.CheckRelays(relays); err != nil {
		return err
	}
	return identity.SetRelays(file, relays)
}

// warnOfUnread warns of each place where a policy may leave mail that read will not find.
func (f policyFlags) warnOfUnread(a account, p *policy.Policy) {
	file, _ := wallet.IdentityFile(f.Identity) // it has been opened
	inUse := f.relaysInUse(a)
	for _, place := range UnreadPlaces(p, append(slices.Clone(inUse), a.address, a.relay.Audience)) {
		cli.Warn("this policy sends mail to %s", UnreadText(place, file, inUse))
	}
}

// UnreadPlaces returns where a policy, which may be nil, may leave mail that is at none of the relays. A place is a URL,
// or else the id of a service.
func UnreadPlaces(p *policy.Policy, relays []string) (places []string) {
	if p == nil {
		return nil
	}
	isRead := func(t policy.Target) bool {
		return t.ServiceDID == policy.Here || wallet.IsListed(relays, t.Describe())
	}
	for _, rule := range p.Rules {
		if slices.ContainsFunc(rule.Action.Steps, func(s policy.Step) bool { return storesAt(s, isRead) && isAlwaysTaken(rule.Action, s.ID) }) {
			continue
		}
		for _, step := range rule.Action.Steps {
			if step.Type == policy.Archive || storesAt(step, isRead) {
				continue
			}
			for _, t := range step.Targets {
				if place := t.Describe(); !isRead(t) && !slices.Contains(places, place) && len(places) < maxUnread {
					places = append(places, place)
				}
			}
		}
	}
	return places
}

// isAlwaysTaken reports whether a plan takes a step for each message.
func isAlwaysTaken(plan policy.Action, step string) bool {
	for range plan.Steps {
		i := slices.IndexFunc(plan.Transitions, func(t policy.Transition) bool { return t.To == step && t.Trigger == policy.Always })
		if i < 0 {
			break
		}
		step = plan.Transitions[i].From
	}
	return step == plan.Entry
}

// storesAt reports whether a step stores each message at one of the wanted targets, unless that fails.
func storesAt(s policy.Step, wanted func(policy.Target) bool) bool {
	if s.Type != policy.Store || s.Placement == nil {
		return false
	}
	return slices.ContainsFunc(s.Targets, func(t policy.Target) bool {
		rivals := 0
		for _, other := range s.Targets {
			if !wanted(other) && other.Priority >= t.Priority {
				rivals++
			}
		}
		return wanted(t) && rivals < s.Placement.Desired
	})
}

// UnreadText names a place that is not among the relays of the identity in a file, and says how to add it.
func UnreadText(place, file string, relays []string) string {
	added := place
	if !cli.IsHTTP(place) {
		added = "URL"
	}
	if len(relays) == 0 {
		local, _ := cli.RelayFlags{}.Address() // it has answered
		relays = []string{local}
	}
	command := "holdmail identity relays" + fileFlag("--file", file)
	for _, relay := range append(slices.Clone(relays), added) {
		command += " " + terminal.ShellWord(relay)
	}
	if len(relays) >= wallet.MaxRelays {
		return fmt.Sprintf("%s, where read will not look; an identity has at most %d relays, so leave one out of: %s", place, wallet.MaxRelays, command)
	}
	return fmt.Sprintf("%s, where read will not look; if you have a mailbox there, run: %s", place, command)
}

// fileFlag returns a flag that names an identity file, after a space, or "" for the default file.
func fileFlag(flag, file string) string {
	if usual, _ := wallet.IdentityFile(""); file == usual || file == "" {
		return ""
	}
	return " " + flag + " " + terminal.ShellWord(file)
}
