package outgoing

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
)

// AllowDirect is the advice for a call that goes through Tor only because of Rule.OnlyTor. The remedy that keeps the IP
// address hidden comes first.
const AllowDirect = listInHosts + "; otherwise HOLDMAIL_HIDE_IP=off calls it without Tor, and shows it your IP address"

const listInHosts = "if the host is a domain in your own network, give it a line in " + hostsPath

// Advice returns AllowDirect, or the part of it that holds under torsocks.
func (r Rule) Advice() string {
	if r.inForce().Torsocks {
		return "torsocks has asked for Tor; " + listInHosts
	}
	return AllowDirect
}

// TakesTor reports whether a connection to address, a host and port, must use Tor.
//
// When all Internet traffic must use Tor, a DNS query would leak the domain. A domain on the local network therefore needs
// an entry in the hosts file, with an address that d allows.
func (d Dialer) TakesTor(ctx context.Context, address string) bool {
	host, portText, _ := net.SplitHostPort(address)
	if d.inForce() == (Rule{}) || !d.NeedsTor(host) {
		return false
	}
	if a, err := netip.ParseAddr(host); err == nil && d.Rule == (Rule{}) && lan.Nearby(a) {
		return false // under torsocks with a zero Rule, a relay at this machine's public address stays directly reachable
	}
	if d.Always || onion.Is(host) {
		return true
	}
	port, _ := strconv.ParseUint(portText, 10, 16)        // an invalid port fails later, in the dial
	listed, _ := hostsFile().LookupNetIP(ctx, "ip", host) // most names are not there
	return !slices.ContainsFunc(listed, func(a netip.Addr) bool {
		return !ipaddr.Public(a) && (d.Allow == nil || d.Allow(ctx, netip.AddrPortFrom(a.Unmap(), uint16(port))) == nil)
	})
}

// hostsFile returns a resolver that asks no name server.
func hostsFile() *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the name is not in the hosts file")
	}}
}
