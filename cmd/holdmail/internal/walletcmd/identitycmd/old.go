package identitycmd

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sending"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// adviseOnOldAddresses says how mail for the identities that were set aside from a file reaches its present one.
func adviseOnOldAddresses(ctx context.Context, file, socks string) {
	present, err := identity.Open(file)
	asides := wallet.AsidesOf(file)
	if err != nil || len(asides) == 0 {
		return
	}
	relays := wallet.RelaysOf(present)
	if slices.ContainsFunc(asides, func(old wallet.OldIdentity) bool { return old.DID() != present.DID() && !isTrial(old.DID()) }) {
		cli.Tell("your policy, your notification of new mail and your line in the relay's list of owners stay with the old address: set them again for the new one")
	}
	if slices.ContainsFunc(asides, func(old wallet.OldIdentity) bool { return !isTrial(old.DID()) }) {
		fmt.Fprintln(os.Stderr, `holdmail: "holdmail read" will also ask your relay whether mail waits for an old address of yours. `+
			"If the relay must not learn that both addresses are yours, move the old identity file and its mail to another folder.")
	}
	network := transport.NewNetwork(socks)
	isHere := func(relay string) bool { return network.IsHere(ctx, relay) }
	stays := slices.ContainsFunc(relays, isHere)
	for _, old := range asides {
		for _, relay := range wallet.RelaysOf(old.Identity) {
			if stays && isHere(relay) { // one relay has two names
				relays = append(slices.Clip(relays), relay)
			}
		}
		if theirs := wallet.RelaysOf(old.Identity); stays && len(theirs) == 1 && isSilentLAN(ctx, network, theirs[0]) {
			cli.Warn("no relay answers at the old address %s; if that was this relay, get its mail with: %s", theirs[0], old.Command(relays[0], socks))
		} else {
			cli.WarnEach(adviceFor(old, relays, socks))
		}
		if sending.HasOpenLetters(old.File) {
			cli.Warn("messages of the old address are still in its outbox; if you move its files, only a command that names the moved identity with --identity sends them. "+
				"To list them, run: holdmail outbox --identity %s", terminal.ShellWord(old.File))
		}
	}
}

// isSilentLAN reports whether an address in the own network no longer works, as after a relay has got HTTPS.
func isSilentLAN(ctx context.Context, network transport.Network, address string) bool {
	at, err := transport.ParseRelay(address)
	return err == nil && status.KindOf(address) == status.LocalNetwork && network.Survey(ctx, at).Err != nil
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

// adviceFor says what to do about the relays of an old identity that are not among the present ones.
func adviceFor(old wallet.OldIdentity, present []string, socks string) (lines []string) {
	theirs := wallet.RelaysOf(old.Identity)
	unasked := slices.DeleteFunc(slices.Clone(theirs), func(relay string) bool { return wallet.IsListed(present, relay) })
	if len(unasked) == 0 {
		return nil
	}
	lines = []string{fmt.Sprintf("read will not notice mail for the old address at %s; to get it, run from time to time: %s",
		strings.Join(unasked, " and "), old.Command("", socks))}
	if isTrial(old.DID()) {
		return lines
	}
	if len(present) == 0 || wallet.IsListed(theirs, present[0]) || transport.IsAtHome(present[0]) && !strings.HasPrefix(present[0], "https:") {
		return lines // it has been forwarded, or a relay cannot forward to the present one
	}
	for _, relay := range unasked {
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
