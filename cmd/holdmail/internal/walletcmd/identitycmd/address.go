package identitycmd

import (
	"context"
	"fmt"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// makeAddress creates an identity whose DID names a relay. It warns of anything that would keep mail from arriving.
func (n identityNew) makeAddress(ctx context.Context) error {
	at, err := transport.ParseRelay(*n.Relay)
	if err != nil {
		return fmt.Errorf("--relay: %w", err)
	}
	file, err := wallet.IdentityFile(n.File)
	if err != nil {
		return err
	}
	if paths.IsTaken(file) && !n.Replace {
		return fmt.Errorf("%s: file exists, and a key is never overwritten: use --replace to set it aside, or --file to choose another file", file)
	}
	survey := transport.NewNetwork(n.Socks).Survey(ctx, at)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	created, err := identity.NewAddress(survey.Endpoint)
	if err != nil {
		return err
	}
	if paths.IsTaken(file) {
		err = wallet.ReplaceIdentity(created, file)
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
func warnOfReach(at egress.Endpoint, s transport.Survey) {
	better := "give the relay an onion address or HTTPS, and create an identity with that address"
	if s.Name != "" && !cli.IsNear(cli.HostOf(s.Name)) && !transport.SameRelay(s.Name, s.Endpoint) {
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
