package policycmd

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

// addRelay makes read look at the target of a forward. New mail is only there, so it is listed even if read then fails at
// the old relay.
func (f policyForwardTo) addRelay(ctx context.Context, a account, target policy.Target) {
	address := f.unlisted(ctx, a, f.To, target)
	if address == "" || !f.list(a, address) {
		return
	}
	if err := f.checkNames(ctx, a, address); err != nil {
		cli.Warn("in \"holdmail identity relays\", %v", err)
	}
}

// addRelay makes read look at the relay that gets copies, unless read would then fail.
func (c policyCopyTo) addRelay(ctx context.Context, a account, target policy.Target) {
	address := c.unlisted(ctx, a, c.To, target)
	if address == "" {
		return
	}
	file, _ := wallet.IdentityFile(c.Identity) // it has been opened
	inUse := c.relaysInUse(a)
	if err := c.checkNames(ctx, a, address); err != nil {
		cli.Warn("read will not look for the copies, because %v. With that corrected, run: %s", err, wallet.ListCommand(file, append(slices.Clone(inUse), address)))
		cli.Tell("until then, this gets the copies: %s", readCommand(file, address))
	} else if c.list(a, address) {
		if status.KindOf(address) != status.Onion {
			cli.Tell("without Tor, that relay sees your IP address at each read")
		}
		cli.Tell("to take it off the list, run: %s", wallet.ListCommand(file, inUse))
	}
}

// unlisted returns the URL to list for a target that the user has named. It returns "" if that is listed, or, with a
// warning, if it is no relay.
func (f policyFlags) unlisted(ctx context.Context, a account, name string, target policy.Target) string {
	inUse, address := f.relaysInUse(a), addressOf(name, target)
	if wallet.IsListed(inUse, address) {
		return ""
	}
	if strings.HasPrefix(name, "did:") && !f.isRelay(ctx, a.owner, address) {
		file, _ := wallet.IdentityFile(f.Identity) // it has been opened
		cli.Warn("your mail goes to %s", wallet.UnreadText([]string{name}, file, inUse))
		return ""
	}
	return address
}

// addressOf returns the URL of a target that the user has named, or else the id of its service.
func addressOf(name string, target policy.Target) string {
	if strings.HasPrefix(name, "did:") {
		// The target has the DID that the user has typed. For a URL it has one that the other relay has chosen.
		return target.Describe()
	}
	return name
}

// list adds a relay to the list of the identity, or warns that read will not look there. The policy is set by then, so a
// failure is no error.
func (f policyFlags) list(a account, address string) (added bool) {
	file, _ := wallet.IdentityFile(f.Identity) // it has been opened
	inUse := f.relaysInUse(a)
	err := addToList(file, a.owner.DID(), inUse, address)
	switch {
	case err == nil:
		cli.Tell("added %s to \"holdmail identity relays\", so read and fetch call it too", terminal.Line(address))
	case len(inUse) >= wallet.MaxRelays:
		cli.Warn("your mail goes to %s", wallet.UnreadText([]string{address}, file, inUse))
	default:
		cli.Warn("read will not look at %s, which cannot be added to \"holdmail identity relays\" (%v); to get that mail, run: %s", address, err, readCommand(file, address))
	}
	return err == nil
}

// checkNames returns an error if a further relay on the list makes read fail, there or at a relay that was alone.
func (f policyFlags) checkNames(ctx context.Context, a account, added string) error {
	if inUse := f.relaysInUse(a); len(inUse) == 1 {
		if err := wallet.CheckName(ctx, a.owner, f.Socks, inUse[0]); err != nil {
			return err
		}
	}
	return wallet.CheckName(ctx, a.owner, f.Socks, added)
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

// warnOfUnread warns of the places where a policy may leave mail that read will not find.
func (f policyFlags) warnOfUnread(a account, p *policy.Policy) {
	file, _ := wallet.IdentityFile(f.Identity) // it has been opened
	inUse := f.relaysInUse(a)
	if places := wallet.UnreadPlaces(p, append(slices.Clone(inUse), a.address, a.relay.Audience)); len(places) > 0 {
		cli.Warn("this policy sends mail to %s", wallet.UnreadText(places, file, inUse))
	}
}

// readCommand returns the command that reads at one relay.
func readCommand(file, relay string) string {
	return "holdmail read --relay " + terminal.ShellWord(relay) + wallet.FileFlag("--identity", file)
}
