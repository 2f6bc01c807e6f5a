package sendcmd

import (
	"context"
	"errors"

	"github.com/holdmail/holdmail/appliance/did"
	connections "github.com/holdmail/holdmail/appliance/outgoing"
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
	if l.IsExpired() && withTorsocks(l.Way).Torsocks != l.Way.Torsocks {
		return errors.New("its next try is the last, and its relay may refuse Tor, so only a command without torsocks tries it")
	}
	return nil
}

// forLookup returns what looks up the recipient of a new letter. The letter may turn out to repeat one that was written
// under torsocks, so the lookup takes Tor while such a letter to this recipient is open.
func (c letterSender) forLookup(ctx context.Context, p Retrier, to did.ID) letterSender {
	if _, err := to.Party(); err == nil || c.way.Socks != "" {
		return c
	}
	for _, e := range p.entries() {
		if e.IsOpen() && e.Way.Torsocks && e.To == to {
			return newLetterSender(ctx, withTorOf(e.Way, c.way), c.Identity)
		}
	}
	return c
}

// withTorOf returns a way with the Tor of an earlier one.
func withTorOf(earlier, way outbox.Way) outbox.Way {
	way.Socks, way.Torsocks = earlier.Socks, true
	return way
}

// keepTor makes a repeat go through Tor if the letter was written under torsocks, which is easy to forget.
func (o *outgoing) keepTor(ctx context.Context, p Retrier) {
	if !o.earlier.IsOpen() || !o.earlier.Way.Torsocks || o.way.Socks != "" {
		return
	}
	cli.Tell("this letter was written under torsocks, and keeps Tor; to send it without Tor, first run: %s", p.cancelCommand(o.at))
	o.changeWay(ctx, withTorOf(o.earlier.Way, o.way), o.Identity)
}
