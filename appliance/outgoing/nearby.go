package outgoing

import (
	"net"
	"net/netip"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
)

// isOwn reports whether a connection to a stays on the local network. 6to4 and Teredo addresses do not count as public,
// but their traffic crosses the Internet.
func isOwn(a netip.Addr) bool {
	isTunnel := netip.MustParsePrefix("2002::/16").Contains(a) || netip.MustParsePrefix("2001::/32").Contains(a)
	return !ipaddr.Public(a) && !isTunnel || Nearby(a)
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
