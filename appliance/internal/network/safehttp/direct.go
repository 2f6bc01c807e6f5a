package safehttp

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"

	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// errNotPublic means that the host has no public address, or that its name could not be
// looked up. Nothing was sent to it.
var errNotPublic = errors.New("the host has no public address")

// dialPublic connects to a public address of a host, and ignores its other addresses. An
// address that belongs to the network of this machine does not count as public. It checks
// the address after the DNS lookup, just before it connects, so that a second lookup cannot
// return another address.
func (c *Courier) dialPublic(ctx context.Context, to Endpoint) (net.Conn, error) {
	own := addressesOf(ctx, c.options.OwnHost)
	var dialled atomic.Bool
	dialer := outgoing.Dialer{Allow: func(_ context.Context, at netip.AddrPort) error {
		if !c.public(at.Addr()) || slices.Contains(own, at.Addr().Unmap()) {
			return ErrForbidden
		}
		dialled.Store(true)
		return nil
	}}
	conn, err := dialer.DialContext(ctx, "tcp", to.address())
	switch {
	case err == nil:
		return conn, nil
	case !dialled.Load():
		return nil, errNotPublic
	}
	return nil, dialFailure(err)
}

// dialFailure explains why a host could not be reached. A DNS error contains the host's
// name, which must not be logged, so dialFailure does not keep it.
func dialFailure(err error) *Failure {
	var dns *net.DNSError
	switch {
	case errors.As(err, &dns) && dns.IsNotFound:
		return failed(Name, "the endpoint's host is not known by that name", nil)
	case errors.As(err, &dns) && timedOut(err):
		return failed(Name, "the endpoint's host could not be looked up in time", nil)
	case errors.As(err, &dns):
		return failed(Name, "the endpoint's host could not be looked up", errors.New(dns.Err))
	case timedOut(err):
		return failed(Host, "the endpoint's host did not take a connection in time", err)
	case neterr.IsRefused(err):
		return failed(Host, "the endpoint's host refused the connection", err)
	}
	return failed(Host, "the endpoint's host cannot be reached", err)
}

func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || os.IsTimeout(err) || errors.Is(err, os.ErrDeadlineExceeded)
}
