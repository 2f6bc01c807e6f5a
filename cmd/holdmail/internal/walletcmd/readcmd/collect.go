package readcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// collector fetches the mail of an identity from all its relays into its inbox.
type collector struct {
	fetchState
	transport.Network
	owner     *identity.Identity
	isOld     bool // the owner was set aside for the identity of the command
	inbox     inbox.Inbox
	relays    []string // none means the relay of this machine
	maxAnswer int64
	source    source
	losses    *lossQueue // nil warns of losses at once
	// headStart is how long follow waits for the first answers of the relays before it shows mail.
	headStart time.Duration
}

// addresses returns the URL of each relay. "" stands for the relay of this machine.
func (c collector) addresses() ([]string, error) {
	if len(c.relays) == 0 {
		return []string{""}, nil
	}
	return c.relays, wallet.CheckRelays(c.relays)
}

func (c collector) connect(ctx context.Context, address string) (relay *client.Client, err error) {
	if address == "" {
		relay, err = cli.RelayFlags{}.Client()
	} else {
		relay, err = c.Relay(ctx, address)
	}
	if err == nil {
		relay.MaxAnswer = c.maxAnswer
		wallet.OneOf(max(1, len(c.relays)), relay, address)
	}
	return relay, err
}

// connectEager is like connect for a client that saves round trips.
func (c collector) connectEager(ctx context.Context, address string) (*client.Client, error) {
	relay, err := c.connect(ctx, address)
	if err != nil {
		return nil, err
	}
	return relay.Eager(), nil
}

// collect fetches from all relays at once. It calls show after each, so a relay that is slow holds up no other mail.
// Warnings come last, where the mail does not push them off the screen.
func (c collector) collect(ctx context.Context, show func() error) error {
	addresses, err := c.addresses()
	if err != nil {
		return err
	}
	errs := make([]error, len(addresses))
	done := make(chan struct{})
	notices := make([][]string, len(addresses))
	c.losses = &lossQueue{}
	var running sync.WaitGroup
	for i, address := range addresses {
		running.Go(func() {
			finishNotices := c.startNotices(ctx, address)
			relay, err := c.connectEager(ctx, address)
			if err == nil {
				err = c.fetch(ctx, c.withLosses(relay, address), c.inbox.Store(), 0)
			}
			sortAgain := err == nil && !c.unsorted.isEmpty()
			done <- struct{}{} // the mail is shown while slower questions go on
			if sortAgain && c.senders.wait(ctx) {
				err = c.fetch(ctx, relay, c.inbox.Store(), 0)
			}
			errs[i] = err
			notices[i] = finishNotices(err == nil)
		})
	}
	for range addresses {
		<-done
		if err == nil && ctx.Err() == nil {
			err = c.hold(show)
		}
	}
	running.Wait()
	c.losses.warn()
	cli.WarnEach(append(slices.Concat(notices...), c.savedForOld()...))
	switch {
	case err != nil || ctx.Err() != nil:
		return cmp.Or(context.Cause(ctx), err)
	case len(addresses) > 1:
		return wallet.JoinErrors(addresses, errs, "read")
	case errs[0] != nil:
		return fmt.Errorf("fetching from %s: %w", relayName(addresses[0]), errs[0])
	}
	return nil
}

func relayName(address string) string { return cmp.Or(address, "the relay of this machine") }
