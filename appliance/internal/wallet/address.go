package wallet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/status"
)

// AddressRelays returns the relays in the DID of an identity that can open its mail.
func AddressRelays(owner *identity.Identity) []string {
	if owner.AgreementKey() == nil {
		return nil
	}
	return EndpointsIn(owner.DID())
}

// RelaysOf returns the relays that have mail for an identity: the list in its file, or else the endpoints in its DID.
func RelaysOf(owner *identity.Identity) []string {
	listed := owner.Relays()
	if len(listed) > 0 {
		return listed
	}
	return AddressRelays(owner)
}

// IsOwnRelay reports whether owner has mail at this relay, and either has an address or calls it with http on this machine.
// All commands reach such a relay as read does.
func IsOwnRelay(owner *identity.Identity, address string) bool {
	return (len(AddressRelays(owner)) > 0 || transport.IsPlainLoopback(address)) && IsListed(RelaysOf(owner), address)
}

// HasOnlyOnion reports whether the only address of an identity outside its own network is an onion. owner may be nil.
//
// The DID decides, so that a copy to a friend's relay ends no protection. If that has no outside address, the first one in
// the list of relays does.
func HasOnlyOnion(owner *identity.Identity) bool {
	if owner == nil {
		return false
	}
	isNear := func(address string) bool { return status.KindOf(address).IsNear() }
	outside := slices.DeleteFunc(EndpointsIn(owner.DID()), isNear)
	if len(outside) == 0 {
		listed := slices.DeleteFunc(slices.Clone(owner.Relays()), isNear)
		outside = listed[:min(1, len(listed))]
	}
	return len(outside) > 0 && !slices.ContainsFunc(outside, func(address string) bool { return status.KindOf(address) != status.Onion })
}

// NetworkOf returns the network for the calls of an identity, which may be nil. socks is the value of --socks.
func NetworkOf(owner *identity.Identity, socks string) transport.Network {
	return transport.NewNetwork(socks).OfOnion(HasOnlyOnion(owner))
}

// ClientOf returns a client for the relay at which owner has mail.
func ClientOf(ctx context.Context, owner *identity.Identity, relay cli.RelayFlags) (*client.Client, error) {
	if IsOwnRelay(owner, relay.URL) {
		return NetworkOf(owner, relay.Socks).Relay(ctx, relay.URL)
	}
	relay.OnlyOnion = HasOnlyOnion(owner)
	return relay.Client()
}

// OpenAddress is like OpenIdentity for the commands that need an encryption key.
func OpenAddress(path string, notify notice.Func) (*identity.Identity, error) {
	file, err := IdentityFile(path)
	if err := cmp.Or(err, CheckSudo(path)); err != nil {
		return nil, err
	}
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s does not exist: if you had an identity before, \"holdmail identity import --relay URL\" recovers it from its phrase; "+
			"otherwise \"holdmail identity new --relay URL\" creates an identity", file)
	}
	owner, err := OpenIdentity(file, notify)
	if err != nil || owner.AgreementKey() != nil {
		return owner, err
	}
	advice := fmt.Sprintf(`create another with "holdmail identity new --relay URL --replace --file %s", which keeps this one`, terminal.ShellWord(file))
	if owner.DID().Method() == "cid" {
		advice = fmt.Sprintf(`import it again with the phrase of its Archon wallet: holdmail identity import %s --key FILE --file %s`, owner.DID(), terminal.ShellWord(file))
	}
	return nil, fmt.Errorf("the identity in %s has no encryption key, so it can only fetch envelopes: %s", file, advice)
}

// EndpointsIn returns the URLs that a DID itself contains for its mail.
func EndpointsIn(id did.ID) (urls []string) {
	for _, service := range did.PeerServices(id) {
		for _, endpoint := range service.Endpoints {
			if cli.IsHTTP(endpoint) {
				urls = append(urls, endpoint)
			}
		}
	}
	return urls
}

// InvitationOf returns a link that names no other host than the DID does, because a phone may open it in a browser.
func InvitationOf(id did.ID) string {
	return id.Invitation(cmp.Or(cmp.Or(EndpointsIn(id)...), "didcomm://invite"))
}

// MissingPersonaText says that the persona in an endpoint of an identity's DID does not exist, and how to make it. file is
// the identity file, and socks the value of --socks.
func MissingPersonaText(endpoint, file, socks string) string {
	relay, persona := cli.CutPersona(endpoint)
	command := "holdmail policy none --persona " + persona + " --relay " + terminal.ShellWord(relay) + FileFlag("--identity", file)
	if socks != "" {
		command += " --socks " + terminal.ShellWord(socks)
	}
	return fmt.Sprintf("senders to %s get a 404, because the persona %s does not exist; to make it, run: %s", endpoint, persona, command)
}
