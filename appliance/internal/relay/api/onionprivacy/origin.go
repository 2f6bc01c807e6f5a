package onionprivacy

import (
	"iter"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookheader"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// subnetBits is the length of the IPv6 prefix that the machines of one network share.
const subnetBits = 64

// sharedBlock has the addresses of Tailscale, and of carrier-grade NAT.
var sharedBlock = netip.MustParsePrefix("100.64.0.0/10")

// fromInternet reports whether anything in r points to a client outside the local network.
func (s Sides) fromInternet(r *http.Request) bool {
	peer := parseAddress(r.RemoteAddr) // invalid on a Unix socket
	if peer.IsValid() && !isPrivate(peer) {
		if !areNeighbours(peer, localAddress(r)) {
			return true
		}
	} else if called := parseAddress(r.Host); called.IsValid() && !isPrivate(called) {
		return true // a forwarded port, such as Docker's, has replaced the client's address
	}
	// Headers count whoever has sent them, because they can only move a client further away.
	for client := range s.namedClients(r.Header) {
		if !isPrivate(client) && !isProxiedNeighbour(r, client) {
			return true
		}
	}
	return false
}

// isPrivate reports whether a is an address that the Internet does not route.
func isPrivate(a netip.Addr) bool {
	return a.IsLoopback() || a.IsPrivate() || a.IsLinkLocalUnicast() || a.IsUnspecified() || sharedBlock.Contains(a)
}

// areNeighbours reports whether two addresses are the same, or in one IPv6 subnet.
func areNeighbours(a, b netip.Addr) bool {
	return a == b || a.Is6() && netip.PrefixFrom(a, subnetBits).Contains(b)
}

// isProxiedNeighbour reports whether a trusted proxy has named a as the client, and a is in an IPv6 subnet of this
// machine. If any header counted here, a client could test guesses of the subnet.
func isProxiedNeighbour(r *http.Request, a netip.Addr) bool {
	return a.Is6() && a == request.Of(r).Source.Addr &&
		slices.ContainsFunc(lan.OwnIPv6(), func(own netip.Addr) bool { return areNeighbours(a, own) })
}

// localAddress returns the address to which the peer has connected.
func localAddress(r *http.Request) netip.Addr {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return netip.Addr{}
	}
	return parseAddress(local.String())
}

// namedClients yields each client and proxy in the forwarding headers. An entry such as "unknown" is the invalid address.
func (s Sides) namedClients(header http.Header) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for name, lines := range header {
			if !hookheader.NamesSender(name) && !strings.EqualFold(name, s.ClientHeader) {
				continue
			}
			for entry := range strings.FieldsFuncSeq(strings.Join(lines, ","), isSeparator) {
				entry = strings.TrimPrefix(strings.ToLower(entry), "for=")
				isOtherParameter := strings.Contains(entry, "=") // of Forwarded
				if !isOtherParameter && !yield(parseAddress(entry)) {
					return
				}
			}
		}
	}
}

func isSeparator(c rune) bool { return strings.ContainsRune(",; \t", c) }

// parseAddress parses an address, which may have quotes, brackets and a port. It is invalid for any other text.
func parseAddress(text string) netip.Addr {
	text = strings.Trim(text, `"`)
	if at, err := netip.ParseAddrPort(text); err == nil {
		return ipaddr.Unwrap(at.Addr())
	}
	a, _ := netip.ParseAddr(strings.Trim(text, "[]"))
	return ipaddr.Unwrap(a)
}
