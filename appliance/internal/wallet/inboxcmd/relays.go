package inboxcmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	// A fetch waits for mail, so only another call shows that a relay hangs. These two add up to less than half a minute.
	probeInterval = 10 * time.Second
	probeTimeout  = 18 * time.Second
	// linkInterval is the time between two requests for the short link, which may be renamed.
	linkInterval = time.Minute
)

// watch is Mailbox.Watch. Meanwhile it probes the relays, and keeps the short link up to date.
func (s *server) watch(ctx context.Context, report func(error)) {
	var running sync.WaitGroup
	defer running.Wait()
	ignore := func(notice.Notice) error { return nil } // the mailbox reports the same warnings and errors
	if owner, err := wallet.OpenIdentity(s.flags.Identity, ignore); err == nil {
		network, relays := wallet.NetworkOf(owner, s.flags.Socks), s.flags.Relay
		network.Notify = ignore
		if len(relays) == 0 {
			relays = wallet.RelaysOf(owner)
		}
		for _, address := range relays {
			running.Go(func() { s.fetches.probe(ctx, address, network.Relay) })
		}
		running.Go(func() { s.followShortLink(ctx, network, owner) })
	}
	s.mailbox.Watch(ctx, report)
}

// probe warns for as long as a relay does not respond, until ctx ends. Fetches report all other failures.
func (f *fetches) probe(ctx context.Context, address string, connect func(context.Context, string) (*client.Client, error)) {
	var isSilent atomic.Bool
	defer isSilent.Store(false)
	hangs := func() bool { return isSilent.Load() && !f.current().Failed }
	relay, err := connect(ctx, address)
	if err != nil {
		return
	}
	defer relay.HTTP.CloseIdleConnections()
	for ctx.Err() == nil {
		limited, cancel := context.WithTimeout(ctx, probeTimeout)
		relay.FetchHealth(limited)
		wasSilent := isSilent.Swap(limited.Err() == context.DeadlineExceeded)
		cancel()
		if !wasSilent && hangs() {
			notice.Func(f.notices.take).While("", hangs).Warn("the relay %s does not respond, so mail may be missing", displayname.Line(address))
		}
		times.Sleep(ctx, probeInterval)
	}
}

// followShortLink keeps the owner's short link up to date, until ctx ends. A failure keeps the last one.
func (s *server) followShortLink(ctx context.Context, network transport.Network, owner *identity.Identity) {
	for ctx.Err() == nil {
		if link, err := askShortLink(ctx, network, owner); err == nil {
			s.shortLink.Store(&link)
		}
		times.Sleep(ctx, linkInterval)
	}
}

// askShortLink returns the owner's short link at the relay of this machine, or "".
func askShortLink(ctx context.Context, network transport.Network, owner *identity.Identity) (string, error) {
	addresses := wallet.EndpointsIn(owner.DID())
	i := slices.IndexFunc(addresses, func(address string) bool { return network.IsHere(ctx, address) })
	if i < 0 {
		return "", errors.New("no relay of the DID responds on this machine")
	}
	relay, err := network.Relay(ctx, addresses[i])
	if err != nil {
		return "", err
	}
	defer relay.HTTP.CloseIdleConnections()
	report, err := relay.PolicyReport(ctx, owner)
	return displayname.Line(report.ShortLink), err
}

// ownLink is the link that the owner gives to others.
type ownLink struct {
	URL     string `json:"url"`
	IsLocal bool   `json:"isLocal"` // only this machine can reach it
}

// ownLink prefers the short link.
func (s *server) ownLink() ownLink {
	link := cmp.Or(*s.shortLink.Load(), s.mailbox.Link())
	return ownLink{link, status.KindOf(link) == status.ThisMachine}
}
