package safehttp

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// unreachable is the message of every failure at a host without a public address.
const unreachable = "no relay was reached: the endpoint's host is unknown, or in a private network"

// sendPrivately sends m to a host without a public address, as far as the options allow.
// The client must not learn from a failure what is in the network of this machine: whether
// a name exists there, an address is allowed, a port is open, or what answers on it.
// Therefore every failure has the same message and is returned at the same time after start.
// The caller must count the delivery as in progress until then, because a free slot would
// reveal the failure. For the same reason the delivery reports no progress.
//
// The one exception is an answer that ends the message, if m.Refuses reports true for its status.
func (c *Courier) sendPrivately(ctx context.Context, start time.Time, by dial, to Endpoint, m Message) error {
	limit := c.options.Clearnet.Connect
	m.Progress, m.Choose = func(int) {}, nil
	sending, cancel := context.WithDeadline(ctx, start.Add(limit))
	err := c.exchange(sending, Timeouts{limit, limit}, by, to, m)
	cancel()
	if f, ok := errors.AsType[*Failure](err); err == nil || ok && m.mayReveal(f) {
		return err
	}
	// All connections are closed by now. The tenth hides how long that took.
	times.Sleep(ctx, time.Until(start.Add(limit+limit/10)))
	return failed(Host, unreachable, err)
}

// mayReveal reports whether the sender of m may learn of a failure at a host without a public address.
func (m Message) mayReveal(f *Failure) bool {
	return m.Refuses != nil && m.Refuses(f.Status) && verdict.Of(f.Status, f.ByRelay, f.RetryAfter).Ends()
}

// dialPrivate connects to any address that the options allow.
func (c *Courier) dialPrivate(ctx context.Context, to Endpoint) (net.Conn, error) {
	if c.options.OnlyTor && len(c.options.Private) == 0 {
		return nil, ErrForbidden // without a lookup, which the name server may pass on to the Internet
	}
	conn, err := c.privateDialer().DialContext(ctx, "tcp", to.address())
	if err != nil {
		return nil, dialFailure(err)
	}
	return conn, nil
}

func (c *Courier) privateDialer() outgoing.Dialer {
	return outgoing.Dialer{OnlyTor: c.options.OnlyTor, Allow: func(_ context.Context, at netip.AddrPort) error {
		if !c.options.allow(at.Addr()) {
			return ErrForbidden
		}
		return nil
	}}
}

// allow reports whether deliveries may go to a.
func (o Options) allow(a netip.Addr) bool {
	inside := func(p netip.Prefix) bool { return p.Contains(ipaddr.Unwrap(a)) }
	return ipaddr.Public(a) || slices.ContainsFunc(o.Private, inside)
}

// elsewhere reports whether a is a public address outside the network of this machine.
func elsewhere(a netip.Addr) bool { return ipaddr.Public(a) && !lan.Nearby(a) }

// addressesOf returns the addresses of ownHost, the name or address under which the Internet
// reaches this machine, or "". In a home these are the router's, which may show its own services to
// connections from inside.
func addressesOf(ctx context.Context, ownHost string) []netip.Addr {
	if ownHost == "" {
		return nil
	}
	own, err := outgoing.Resolver("").LookupNetIP(ctx, "ip", ownHost)
	if err != nil {
		return nil // the Internet does not reach this machine by that name
	}
	for i := range own {
		own[i] = own[i].Unmap()
	}
	return own
}
