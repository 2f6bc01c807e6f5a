package identitycmd

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sendcmd"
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
	// The endpoint becomes a part of the DID, so the relay is asked for it first.
	survey, err := n.survey(ctx, at)
	if err != nil {
		return err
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
	warnOfReach(survey)
	if n.Replace {
		adviseOnOldAddresses(ctx, file, n.Socks)
		if command := sendcmd.AnnounceCommand(file, n.File, n.Socks); command != "" {
			cli.Tell("to tell your friends of the new address, run: %s", command)
		}
	}
	if survey.Refuses(ctx, created) {
		cli.Warn("this relay keeps mail only for a list of owners; its operator must run: sudo holdmail mailbox allow %s", created.DID())
	}
	return n.finish(created)
}

// survey asks the relay. It returns an error if the address cannot work, but not if the relay may only be stopped.
func (n identityNew) survey(ctx context.Context, at egress.Endpoint) (transport.Survey, error) {
	network := transport.NewNetwork(n.Socks)
	s := network.Survey(ctx, at)
	if s.Err != nil && !(at.Onion() && isTimeout(s.Err)) { // a second wait for a dead onion service would take as long
		if other := network.OtherScheme(ctx, at); other != "" {
			return s, fmt.Errorf("no identity was created, because the relay does not answer at %s, but at %s: give that URL to --relay", at, other)
		}
	}
	return s, context.Cause(ctx)
}

func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// warnOfReach warns if friends cannot reach the relay.
func warnOfReach(s transport.Survey) {
	chosen := status.Address{Kind: status.KindOf(s.Endpoint), URL: s.Endpoint}
	better := "give the relay an onion address or HTTPS, and create an identity with that address"
	if best := status.ForSenders([]status.Address{chosen, {Kind: status.KindOf(s.Name), URL: s.Name}}); best != chosen && s.Name != "" {
		better = "create an identity with --relay " + best.URL
	}
	if transport.IsAtHome(s.Endpoint) {
		cli.Warn("%s; for friends elsewhere, %s", chosen.Reach(), better)
	}
	if s.Err != nil {
		cli.Warn("no relay answered at %s, so check that address before you share the DID: %v", s.Endpoint, s.Err)
	}
}
