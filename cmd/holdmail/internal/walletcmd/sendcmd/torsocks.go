package sendcmd

import (
	"context"
	"errors"

	connections "github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
)

// withTorsocks returns the way of a try in this command. Under torsocks that leads through its Tor, unless --socks has named
// a proxy. A new letter keeps the result, and one that waits keeps its own way.
func withTorsocks(way outbox.Way) outbox.Way {
	if proxy, _, _ := connections.UnderTorsocks(); proxy != "" && (way.Socks == "" || way.Torsocks) {
		way.Socks, way.Torsocks = proxy, true
	}
	return way
}

// networkOf returns the network for the calls on a way.
func networkOf(way outbox.Way) transport.Network {
	network := transport.NewNetwork(way.Socks).OfOnion(way.OnlyOnion)
	if way.Torsocks {
		return network.AfterTorsocks(way.Socks)
	}
	return network
}

// heldByTorsocks returns an error if a letter that waits cannot take the Tor of torsocks in place of its own way.
func heldByTorsocks(l outbox.Letter) error {
	const so = ", so only a command without torsocks tries it"
	switch {
	case withTorsocks(l.Way).Torsocks == l.Way.Torsocks:
		return nil
	case l.Way.Via != "" && status.KindOf(l.Way.Via).IsNear() && !l.Way.OnlyOnion:
		return errors.New("your relay would deliver it without Tor" + so)
	case l.IsExpired():
		return errors.New("its next try is the last, and its relay may refuse Tor" + so)
	}
	return nil
}

// keepTor makes a repeat go through Tor if the letter was written under torsocks, which is easy to forget.
func (o *outgoing) keepTor(ctx context.Context, p Retrier) {
	if !o.earlier.IsOpen() || !o.earlier.Way.Torsocks || o.way.Socks != "" {
		return
	}
	cli.Tell("this letter was written under torsocks, and keeps Tor; to send it without Tor, first run: %s", p.cancelCommand(o.at))
	way := o.way
	way.Socks, way.Torsocks = o.earlier.Way.Socks, true
	o.changeWay(ctx, way, o.Identity)
}
