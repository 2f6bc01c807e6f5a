package walletcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/carrier"
)

// makeAddress creates an identity whose DID names a relay. It warns of anything that would keep mail from arriving.
func (n identityNew) makeAddress(ctx context.Context) error {
	at, err := carrier.ParseRelay(*n.Relay)
	if err != nil {
		return fmt.Errorf("--relay: %w", err)
	}
	file, err := identityFile(n.File)
	if err != nil {
		return err
	}
	if paths.IsTaken(file) && !n.Replace {
		return fmt.Errorf("%s: file exists, and a key is never overwritten: use --replace to set it aside, or --file to choose another file", file)
	}
	survey := carrier.NewNetwork(n.Socks).Survey(ctx, at)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	created, err := identity.NewAddress(survey.Endpoint)
	if err != nil {
		return err
	}
	if paths.IsTaken(file) {
		err = replaceIdentity(created, file)
	} else {
		err = saveIdentity(created, n.File)
	}
	if err != nil {
		return err
	}
	warnOfReach(at, survey)
	if n.Replace {
		adviseOnOldAddresses(ctx, file, n.Socks)
	}
	if survey.IsClosed(ctx, created.DID()) {
		cli.Warn("this relay keeps mail only for a list of owners; its operator must run: sudo holdmail mailbox allow %s", created.DID())
	}
	return n.finish(created)
}

// warnOfReach warns if friends cannot reach the relay.
func warnOfReach(at egress.Endpoint, s carrier.Survey) {
	better := "give the relay an onion address or HTTPS, and create an identity with that address"
	if s.Name != "" && !cli.IsNear(cli.HostOf(s.Name)) && !carrier.SameRelay(s.Name, s.Endpoint) {
		better = "create an identity with --relay " + s.Name
	}
	switch {
	case cli.IsThisMachine(at.Host):
		cli.Warn("only this machine can reach %s; for friends, %s", s.Endpoint, better)
	case cli.IsNear(at.Host):
		cli.Warn("only your own network can reach %s; for friends elsewhere, %s", s.Endpoint, better)
	case at.Deliverable() != nil:
		cli.Warn("senders use plain http only in their own network; for friends elsewhere, %s", better)
	}
	if s.Err != nil {
		cli.Warn("no relay answered at %s, so check that address before you share the DID: %v", s.Endpoint, s.Err)
	}
}

// addressRelays returns the relays in the DID of an identity that can open its mail.
func addressRelays(owner *identity.Identity) []string {
	if owner.AgreementKey() == nil {
		return nil
	}
	return endpointsIn(owner.DID())
}

// relaysOf returns the relays that have mail for an identity: the list in its file, or else the endpoints in its DID.
func relaysOf(owner *identity.Identity) []string {
	listed := owner.Relays()
	if len(listed) > 0 {
		return listed
	}
	return addressRelays(owner)
}

// isOwnRelay reports whether owner has mail at this relay, and either has an address or calls it with http on this machine.
// All commands reach such a relay as read does.
func isOwnRelay(owner *identity.Identity, address string) bool {
	return (len(addressRelays(owner)) > 0 || carrier.IsPlainLoopback(address)) && isListed(relaysOf(owner), address)
}

// clientOf returns a client for the relay at which owner has mail.
func clientOf(ctx context.Context, owner *identity.Identity, relay cli.RelayFlags) (*client.Client, error) {
	if isOwnRelay(owner, relay.URL) {
		return carrier.NewNetwork(relay.Socks).Relay(ctx, relay.URL)
	}
	return relay.Client()
}

// openAddress is like openIdentity for the commands that need an encryption key.
func openAddress(path string) (*identity.Identity, error) {
	file, err := identityFile(path)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s does not exist: \"holdmail identity new --relay URL\" creates an identity", file)
	}
	owner, err := openIdentity(file)
	if err == nil && owner.AgreementKey() == nil {
		return nil, fmt.Errorf("the identity in %s has no encryption key, so it can only fetch envelopes: "+
			"create another with \"holdmail identity new --relay URL --replace --file %[1]s\", which keeps this one, or import an Archon phrase again", file)
	}
	return owner, err
}
