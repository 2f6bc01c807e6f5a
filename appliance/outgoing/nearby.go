package outgoing

import (
	"net/netip"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/lan"
)

// isOwn reports whether a connection to a stays on the local network. 6to4 and Teredo addresses do not count as public,
// but their traffic crosses the Internet.
func isOwn(a netip.Addr) bool {
	isTunnel := netip.MustParsePrefix("2002::/16").Contains(a) || netip.MustParsePrefix("2001::/32").Contains(a)
	return !ipaddr.Public(a) && !isTunnel || lan.Nearby(a)
}
