package wallet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

const (
	// MaxRelays limits the relays of one fetch. Each may fill its share of --max-answer with
	// one message, and the share of eight relays fits a message of 5 MiB.
	MaxRelays = 8
	// relayTimeout is how long one of several relays may take to deliver its mail.
	relayTimeout = 15 * time.Minute
)

// CheckRelays returns an error if relays cannot be a list of relays.
func CheckRelays(relays []string) error {
	if len(relays) > MaxRelays {
		return fmt.Errorf("want at most %d relays", MaxRelays)
	}
	for _, relay := range relays {
		if _, err := client.New(relay); err != nil {
			return fmt.Errorf("%s: %w", displayname.Quote(relay), err)
		}
	}
	return nil
}

// CheckEnteredRelays is like CheckRelays for a list that a person enters now: it also refuses a mistyped URL.
func CheckEnteredRelays(relays []string) error {
	if err := CheckRelays(relays); err != nil {
		return err
	}
	for _, relay := range relays {
		if err := spelling.CheckURL(relay); err != nil {
			return fmt.Errorf("%s is mistyped: %w", displayname.Quote(relay), err)
		}
	}
	return nil
}

// FromEach returns a Pickup for each relay. The relays may belong to different owners, so no
// proof for one of them is valid at another, and they share the memory that one relay may use.
func (f OwnerFlags) FromEach(ctx context.Context, owner *identity.Identity, relays []string) ([]pickup.Pickup, error) {
	if err := CheckRelays(relays); err != nil {
		return nil, err
	}
	if f.Audience != nil && len(relays) > 1 {
		return nil, errors.New("--audience is for one relay: with several, leave it out and use the public URL of each")
	}
	pickups := make([]pickup.Pickup, len(relays))
	for i, relay := range relays {
		one := f
		one.URL = relay
		if len(relays) > 1 && transport.IsDirect(relay) {
			one.Socks = "" // Tor does not reach it
		}
		p, err := one.Pickup(ctx, owner)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", relay, err)
		}
		OneOf(len(relays), p.Relay, relay)
		pickups[i] = p
	}
	return pickups, nil
}

// OneOf restricts the client for the relay at address, which is one of count relays. It gets its share of the memory,
// and signs only proofs that name this relay, which therefore cannot replay them at the others.
func OneOf(count int, relay *client.Client, address string) {
	relay.MaxEnvelope = relay.MaxAnswer / int64(count)
	relay.NamedOnly = count > 1 && !cli.IsThisMachine(cli.HostOf(address))
}

// nameTimeout is how long a relay may take to answer CheckName.
const nameTimeout = 30 * time.Second

// CheckName returns an error with the remedy if OneOf would keep owner from fetching at a relay. A relay that does not
// answer passes. socks is the value of --socks.
func CheckName(ctx context.Context, owner *identity.Identity, socks, address string) error {
	network := NetworkOf(owner, socks)
	ctx, cancel := context.WithTimeout(ctx, network.RuleFor(address).Extend(nameTimeout))
	defer cancel()
	relay, err := network.Relay(ctx, address)
	if err != nil {
		return nil
	}
	defer relay.HTTP.CloseIdleConnections()
	OneOf(2, relay, address)
	if !relay.NamedOnly || !errors.Is(transport.AskIfListed(ctx, relay, owner), client.ErrAudience) {
		return nil
	}
	const rule = "each of several relays must call itself by the URL that you use"
	if name, _ := relay.Endpoint(ctx); name != "" && !transport.SameRelay(name, address) {
		return fmt.Errorf("%s, and %s calls itself %s: use that URL in its place", rule, address, terminal.Line(name))
	}
	return fmt.Errorf("%s, and %s does not: its operator must set HOLDMAIL_PUBLIC_URL", rule, address)
}

// JoinErrors combines the errors of several relays, and returns nil if none failed. The result is
// temporary if all errors are. Unless the user has named the relays for this command, it also is if
// onlyOthersFailed. verb names the command.
func JoinErrors(relays []string, errs []error, verb string, named bool) error {
	var failed []string
	later, needsSetting := true, false
	for i, err := range errs {
		if err == nil {
			continue
		}
		later = later && cli.IsTemporary(err)
		needsSetting = needsSetting || errors.Is(err, errors.ErrUnsupported)
		if errors.Is(err, client.ErrAudience) {
			err = fmt.Errorf("%w; set HOLDMAIL_PUBLIC_URL at that relay, or fetch from it alone", err)
		}
		failed = append(failed, relays[i]+": "+err.Error())
	}
	switch {
	case len(failed) == 0:
		return nil
	case !later && (named || !onlyOthersFailed(errs)):
		return fmt.Errorf("%d of %d relays failed: %s", len(failed), len(relays), strings.Join(failed, "; "))
	case !later || needsSetting:
		return cli.Temporary(fmt.Errorf("%d of %d relays failed: %s", len(failed), len(relays), strings.Join(failed, "; ")))
	default:
		return cli.Temporary(fmt.Errorf("%d of %d relays failed, %s again later: %s", len(failed), len(relays), verb, strings.Join(failed, "; ")))
	}
}

// IsListed reports whether a list has a relay, in any spelling.
func IsListed(relays []string, address string) bool {
	return slices.ContainsFunc(relays, func(listed string) bool { return listed == address || transport.SameRelay(listed, address) })
}
