package lan

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
)

// IsNear reports whether a host is this machine or in its network, as far as its name or address tells.
func IsNear(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if a, err := netip.ParseAddr(host); err == nil {
		return !ipaddr.Public(a)
	}
	endsIn := func(suffix string) bool { return strings.HasSuffix("."+host, suffix) }
	if !strings.Contains(host, ".") {
		return !onion.Is(host)
	}
	return slices.ContainsFunc([]string{".localhost", ".local", ".lan", ".home", ".home.arpa", ".internal", ".fritz.box"}, endsIn)
}

// siteBits is the length of the IPv6 prefix that a provider usually gives to one home.
const siteBits = 56

// Nearby reports whether a is an address of this machine or, for IPv6, of its site. Such an
// address can be public, and still a firewall may keep everybody else from connecting to it.
//
// It compares a with the address from which the kernel would connect to it. That sends no
// packet, and needs no netlink socket, which the systemd unit forbids.
func Nearby(a netip.Addr) bool {
	const anyPort = 9
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, anyPort)))
	if err != nil {
		return false // no route, so that a connection fails as well
	}
	defer conn.Close()
	own := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
	a = a.Unmap()
	if a.Is4() {
		return a == own
	}
	site, err := own.WithZone("").Prefix(siteBits)
	return err == nil && site.Contains(a.WithZone(""))
}
