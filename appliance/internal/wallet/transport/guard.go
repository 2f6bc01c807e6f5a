package transport

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/status"
)

const dialTimeout = 15 * time.Second

// forbidden is the error for an address that the sender refuses to connect to.
type forbidden string

func (f forbidden) Error() string { return string(f) }

const (
	errPrivate   forbidden = "its address is in your own network or on this machine: if you trust this DID, add --private"
	errSpecial   forbidden = "its address is a special one, at which no relay can be"
	errPlainHTTP forbidden = "it is on the Internet and does not use https"
)

// hasNeighbours reports whether address may be on the local network without --private. That is allowed if the sender's own
// relay is local, or if the sender has none, since such a sender expects local relays. It is never allowed with --socks,
// because a direct call would reveal the sender to local hosts. Under torsocks the address must also need no DNS query,
// which could leak to the Internet.
func (s Sender) hasNeighbours(address string) bool {
	if s.rule().Torsocks && !IsDirect(address) {
		return false
	}
	return s.socks == "" && (len(s.Own) == 0 || IsAtHome(s.Own[0]))
}

// IsAtHome reports whether a relay is reachable only from its local network, judging by its address.
func IsAtHome(address string) bool {
	e, err := safehttp.ParseEndpoint(address)
	return err == nil && (status.KindOf(address).IsNear() || e.Scheme == "http" && !e.Onion())
}

// Foreign returns a client for a URL from a DID document. It follows the rules of safehttp, so that a DID cannot make
// this machine call its own network. With private it may, also without TLS.
func (n Network) Foreign(address string, private bool) (*client.Client, error) {
	to, err := safehttp.ParseEndpoint(address)
	if err != nil {
		return nil, err
	}
	address = to.String()
	d := n.dialer(address)
	d.Allow = func(_ context.Context, at netip.AddrPort) error {
		a := at.Addr()
		return n.allow(to, ipaddr.Unwrap(a), ipaddr.Public(a) && !lan.Nearby(a), private)
	}
	viaProxy := !d.OnlyTor && !IsDirect(address) && proxyFor(address) != nil
	switch {
	case to.Onion():
		return n.remote(address)
	case viaProxy, d.TakesTor(context.Background(), net.JoinHostPort(to.Host, strconv.Itoa(int(to.Port)))):
		if to.Deliverable() != nil { // the proxy resolves the name, so only the URL can be checked here
			return nil, errPlainHTTP
		}
		if viaProxy {
			d.Allow = nil
		}
	case strings.HasSuffix(to.Host, ".local"):
		if !private {
			return nil, errPrivate
		}
		d.Allow = func(context.Context, netip.AddrPort) error { return nil } // an mDNS host may have any address
	case d.OnlyTor && !IsDirect(address) && !private && len(n.settings.DeliverPrivate) == 0:
		return nil, errPrivate // refuse before a DNS query can leak the name to the Internet
	}
	return cli.Connect(address, d)
}

// allow returns nil if to may be called at the address a.
func (n Network) allow(to safehttp.Endpoint, a netip.Addr, onInternet, private bool) error {
	// Only the VPN knows the real address behind a placeholder, so treat the host as remote, as with a proxy.
	elsewhere := onInternet || isPlaceholder(a) && !IsDirect(to.String())
	switch {
	case elsewhere && to.Deliverable() != nil:
		return errPlainHTTP
	case elsewhere:
		return nil
	case !isHome(a):
		return errSpecial
	case private || slices.ContainsFunc(n.settings.DeliverPrivate, func(p netip.Prefix) bool { return p.Contains(a) }):
		return nil
	}
	return errPrivate
}

// isHome reports whether a relay in a home network or on this machine may have the address a. Link-local addresses, where
// cloud machines have their credentials, are not among them.
func isHome(a netip.Addr) bool {
	return a.IsLoopback() || a.IsPrivate() || ipaddr.Public(a) || netip.MustParsePrefix("100.64.0.0/10").Contains(a) || isPlaceholder(a)
}

// isPlaceholder reports whether a is in the range of fake addresses that some VPN clients return for every DNS query.
func isPlaceholder(a netip.Addr) bool { return netip.MustParsePrefix("198.18.0.0/15").Contains(a) }
