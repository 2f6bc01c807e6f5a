package identitycmd

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/status"
)

// makeAddress creates an identity whose DID names its relays. It warns of anything that would keep mail from arriving.
func (n identityNew) makeAddress(ctx context.Context) error {
	relays, err := parseRelays(*n.Relay, n.Fallback)
	if err != nil {
		return err
	}
	if n.Fallback != nil && transport.SameRelay(relays[0].String(), relays[1].String()) {
		return errors.New("--fallback is the same as --relay: want a second relay")
	}
	file, err := wallet.IdentityFile(n.File)
	if err != nil {
		return err
	}
	if paths.IsTaken(file) && !n.Replace {
		return fmt.Errorf("%s: file exists, and a key is never overwritten: use --replace to set it aside, or --file to choose another file", file)
	}
	created, surveys, err := n.create(ctx, relays)
	if err != nil {
		return err
	}
	replaced, _ := identity.Open(file) // nil if there is none, or it is damaged
	if paths.IsTaken(file) {
		err = wallet.ReplaceIdentity(created, file)
	} else {
		err = saveIdentity(created, n.File)
	}
	if err != nil {
		return err
	}
	for i, s := range surveys {
		warnOfReach(s, relays[i].flag)
	}
	if n.Replace {
		adviseOnOldAddresses(ctx, file, n.Socks)
		if replaced != nil {
			adviseOnOldLink(ctx, replaced.DID(), created.DID(), n.Socks)
		}
		if command := sending.AnnounceCommand(file, n.File, n.Socks); command != "" {
			cli.Tell("to tell your friends of the new address, run: %s", command)
		}
	}
	network := transport.NewNetwork(n.Socks)
	for _, s := range surveys {
		if s.Refuses(ctx, created) {
			cli.Warn("%s keeps mail only for a list of owners; %s", s.Endpoint, network.AllowAdvice(ctx, s.Endpoint, string(created.DID())))
		}
		if s.Persona != "" { // a new DID has none
			cli.Warn("%s", wallet.MissingPersonaText(s.Endpoint, file, n.Socks))
		}
		if err := cli.CheckPersonaAt(ctx, s.Endpoint, network.Relay); err != nil {
			cli.Warn("senders to %s will always get a 404, because %v; do not share this DID, but repeat the command with another URL and --replace", s.Endpoint, err)
		}
	}
	return n.finish(created)
}

// typedRelay is a relay of an address, and the flag that has named it.
type typedRelay struct {
	safehttp.Endpoint
	flag string
}

// parseRelays returns the relays of an address in their order. fallback may be nil.
func parseRelays(relay string, fallback *string) ([]typedRelay, error) {
	first, err := transport.ParseRelay(relay)
	if err != nil {
		return nil, fmt.Errorf("--relay: %w", err)
	}
	relays := []typedRelay{{first, "--relay"}}
	if fallback == nil {
		return relays, nil
	}
	switch second, err := transport.ParseRelay(*fallback); {
	case err != nil:
		return nil, fmt.Errorf("--fallback: %w", err)
	case first.Onion() != second.Onion():
		return nil, errors.New("--relay and --fallback must both be onion addresses, or neither: the DID would link the hidden relay to the other")
	default:
		return append(relays, typedRelay{second, "--fallback"}), nil
	}
}

// create returns an identity that is not saved yet, and what each relay has said. The endpoints become a part of the DID, so
// the relays are asked for them first.
func (n identityNew) create(ctx context.Context, relays []typedRelay) (*identity.Identity, []transport.Survey, error) {
	var surveys []transport.Survey
	var endpoints []string
	for _, at := range relays {
		s, err := n.survey(ctx, at)
		if err != nil {
			return nil, nil, err
		}
		surveys, endpoints = append(surveys, s), append(endpoints, s.Endpoint)
	}
	created, err := newAddress(endpoints)
	if err != nil || len(relays) == 1 {
		return created, surveys, err
	}
	for _, s := range surveys {
		if s.Err != nil {
			continue
		}
		if err := wallet.CheckName(ctx, created, n.Socks, s.Endpoint); err != nil {
			return nil, nil, fmt.Errorf("no identity was created, because %w", err)
		}
	}
	return created, surveys, context.Cause(ctx)
}

// survey asks the relay. It returns an error if the address cannot work, but not if the relay may only be stopped.
func (n identityNew) survey(ctx context.Context, at typedRelay) (transport.Survey, error) {
	network := transport.NewNetwork(n.Socks)
	s := network.Survey(ctx, at.Endpoint)
	if s.Hidden {
		return s, fmt.Errorf("no identity was created, because friends cannot reach %s: give %s the relay's onion address, which %s prints on its machine",
			at, at.flag, network.InstallationAt(ctx, s.Endpoint).Command("status"))
	}
	if s.Err != nil && !(at.Onion() && isTimeout(s.Err)) { // a second wait for a dead onion service would take as long
		if other := network.OtherScheme(ctx, at.Endpoint); other != "" {
			return s, fmt.Errorf("no identity was created, because the relay does not answer at %s, but at %s: give that URL to %s", at, other, at.flag)
		}
	}
	return s, context.Cause(ctx)
}

func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// warnOfReach warns if friends cannot reach the relay that a flag has named.
func warnOfReach(s transport.Survey, flag string) {
	chosen := status.Address{Kind: status.KindOf(s.Endpoint), URL: s.Endpoint}
	better := "give the relay an onion address or HTTPS, and create an identity with that address"
	if best := status.ForSenders([]status.Address{chosen, {Kind: status.KindOf(s.Name), URL: s.Name}}); best != chosen && s.Name != "" {
		better = "create an identity with " + flag + " " + best.URL
	}
	if transport.IsAtHome(s.Endpoint) {
		cli.Warn("%s; for friends elsewhere, %s", chosen.Reach(), better)
	}
	if s.Err != nil {
		cli.Warn("no relay answered at %s, so check that address before you share the DID: %v", s.Endpoint, s.Err)
	}
}
