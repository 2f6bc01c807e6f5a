package identitycmd

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/status"
)

// adviseOnOldAddresses says how mail for the identities that were set aside from a file reaches its present one.
func adviseOnOldAddresses(ctx context.Context, file, socks string) {
	present, err := identity.Open(file)
	asides := wallet.AsidesOf(file)
	if err != nil || len(asides) == 0 {
		return
	}
	adviseOnOwnContacts(asides, present.DID())
	relays := wallet.RelaysOf(present)
	if slices.ContainsFunc(asides, func(old wallet.OldIdentity) bool { return old.DID() != present.DID() && !isTrial(old.DID()) }) {
		cli.Tell("your policy, your notification of new mail and your line in the relay's list of owners stay with the old address: set them again for the new one")
	}
	if slices.ContainsFunc(asides, func(old wallet.OldIdentity) bool { return !isTrial(old.DID()) }) {
		fmt.Fprintln(os.Stderr, `holdmail: "holdmail read" will also ask your relay whether mail waits for an old address of yours. `+
			"If the relay must not learn that both addresses are yours, move the old identity file and its mail to another folder.")
	}
	network := wallet.NetworkOf(present, socks)
	isHere := slices.ContainsFunc(relays, func(relay string) bool { return cli.IsGuided() || network.IsHere(ctx, relay) })
	for _, old := range asides {
		var responders map[string]transport.Responder
		if isHere {
			responders = respondersOf(ctx, network, old, relays)
		}
		cli.WarnEach(adviceFor(old, relays, responders, socks))
		if sending.HasOpenLetters(old.File) {
			cli.Warn("messages of the old address are still in its outbox; if you move its files, only a command that names the moved identity with --identity sends them. "+
				"To list them, run: holdmail outbox --identity %s", terminal.ShellWord(old.File))
		}
	}
}

// adviseOnOwnContacts names the contacts that have an old address of the owner, whose mail a plain read does not show.
func adviseOnOwnContacts(asides []wallet.OldIdentity, present did.ID) {
	list, _ := wallet.ContactsFlag{}.ReadContacts() // send and read report the error
	for _, c := range list {
		isOld := slices.ContainsFunc(asides, func(old wallet.OldIdentity) bool { return old.DID().Canonical() == c.DID.Canonical() })
		if isOld && c.DID.Canonical() != present.Canonical() {
			cli.Warn("the contact %s still has your old address; to change that, run: holdmail contact add --replace %s %s", c.Name, terminal.ShellWord(c.Name), present)
		}
	}
}

// respondersOf asks the relays of an old identity that are not among the present ones.
func respondersOf(ctx context.Context, network transport.Network, old wallet.OldIdentity, present []string) map[string]transport.Responder {
	network = network.OfOnion(wallet.HasOnlyOnion(old.Identity))
	responders := map[string]transport.Responder{}
	for _, relay := range wallet.RelaysOf(old.Identity) {
		if !wallet.IsListed(present, relay) {
			responders[relay] = network.ResponderAt(ctx, relay)
		}
	}
	return responders
}

// adviseOnOldLink says how to end the form of a replaced identity. No announcement reaches a browser.
func adviseOnOldLink(ctx context.Context, old, present did.ID, socks string) {
	relays, err := old.FormEndpoints()
	if err != nil || isTrial(old) {
		return
	}
	network := transport.NewNetwork(socks)
	cli.Tell("a new address means a new link. At each relay that lists the old address, the old link works until mailbox deny, and encrypts for the old key")
	cli.Tell("end it if that key may be stolen; a closed relay then neither takes nor forwards any mail for the old address")
	for _, relay := range relays {
		cli.Tell("to end the old link at %s, its operator runs: %s", relay, network.InstallationAt(ctx, relay).Command("mailbox deny "+string(old)))
	}
	if relays, err := present.FormEndpoints(); err == nil {
		cli.Tell("to move the name of a short link to the new address, the operator of %s runs: %s",
			relays[0], network.InstallationAt(ctx, relays[0]).Command("mailbox allow "+string(present)+" --name NAME"))
	}
}

// adviceFor says what to do about the relays of an old identity that are not among the present ones. An address that is
// not in responders counts as another relay.
func adviceFor(old wallet.OldIdentity, present []string, responders map[string]transport.Responder, socks string) (lines []string) {
	const unnoticed = "read will not notice mail for the old address at %s; to get it, run from time to time: %s"
	read := old.Command("", socks)
	readAt := func(relay string) string { return read + " --relay " + terminal.ShellWord(relay) }
	theirs := wallet.RelaysOf(old.Identity)
	unasked := slices.DeleteFunc(slices.Clone(theirs), func(relay string) bool { return wallet.IsListed(present, relay) })
	var others []string
	for _, relay := range unasked {
		switch responders[relay] {
		case transport.OtherRelay:
			others = append(others, relay)
		case transport.NoRelay:
			lines = append(lines, fmt.Sprintf("no relay answers at the old address %s; if that was this relay, get its mail with: %s", relay, readAt(present[0])),
				"if it is another relay, read will not notice its mail: run that command later without --relay, and see docs/identity.md#move-to-another-relay")
		}
	}
	if len(others) == 0 {
		return lines
	}
	if len(others) == len(unasked) {
		lines = append(lines, fmt.Sprintf(unnoticed, strings.Join(others, " and "), read))
	} else { // read alone would also call the address that was given up
		for _, relay := range others {
			lines = append(lines, fmt.Sprintf(unnoticed, relay, readAt(relay)))
		}
	}
	if isTrial(old.DID()) || len(present) == 0 {
		return lines
	}
	isOutOfReach := transport.IsAtHome(present[0]) && !strings.HasPrefix(present[0], "https:")
	if wallet.IsListed(theirs, present[0]) || isOutOfReach {
		return lines // it has been forwarded, or a relay cannot forward to the present one
	}
	for _, relay := range others {
		lines = append(lines, fmt.Sprintf("to have new mail sent on from there, run: holdmail policy forward-to %s --relay %s%s",
			terminal.ShellWord(present[0]), terminal.ShellWord(relay), old.Flags(socks)))
	}
	return lines
}

// isTrial reports whether the guided set-up is replacing an address at localhost, such as the README's first one. Nobody
// elsewhere could write to it, so there is nothing to carry over.
func isTrial(old did.ID) bool {
	endpoints := wallet.EndpointsIn(old)
	return cli.IsGuided() && len(endpoints) == 1 && status.KindOf(endpoints[0]) == status.ThisMachine
}
