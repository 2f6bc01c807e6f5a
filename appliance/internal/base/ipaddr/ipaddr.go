// Package ipaddr knows the special blocks of IP addresses: those that are not part of
// the public Internet, and those that do not identify a client.
//
// It does not know why a caller asks.
package ipaddr

import "net/netip"

// Public reports whether a is an address of the public Internet, which reaches the same
// host from everywhere.
func Public(a netip.Addr) bool {
	a = Unwrap(a)
	for _, s := range special {
		if s.block.Contains(a) {
			return false
		}
	}
	return a.Is4() || allocated.Contains(a)
}

// Anonymous reports whether a does not identify a client: many clients share it, or it has
// a meaning in one network only. This is narrower than not being public: a 6to4 address,
// for example, belongs to one client, but a connection to it may end at any IPv4 address, a
// private one included.
func Anonymous(a netip.Addr) bool {
	a = Unwrap(a)
	for _, s := range special {
		if s.anonymous && s.block.Contains(a) {
			return true
		}
	}
	return false
}

// Unwrap returns a without its zone. If a is an IPv6 address that stands for an IPv4
// address, Unwrap returns the IPv4 address.
func Unwrap(a netip.Addr) netip.Addr {
	a = a.WithZone("").Unmap()
	if nat64.Contains(a) || translated.Contains(a) {
		b := a.As16()
		return netip.AddrFrom4([4]byte(b[12:]))
	}
	return a
}

var (
	// These two hold all of IPv4 in their last four bytes.
	nat64      = netip.MustParsePrefix("64:ff9b::/96")    // RFC 6052
	translated = netip.MustParsePrefix("::ffff:0:0:0/96") // stateless translation, RFC 2765

	// allocated is the part of IPv6 that is in use for global unicast (IANA, 2026-11).
	allocated = netip.MustParsePrefix("2000::/3")
)

// special lists the blocks of IANA's special-purpose registries (RFC 6890, as of
// 2026-11) that are not public. Blocks may overlap.
var special = []struct {
	block     netip.Prefix
	anonymous bool
}{
	{netip.MustParsePrefix("0.0.0.0/8"), true},          // this network: Linux connects to itself
	{netip.MustParsePrefix("10.0.0.0/8"), true},         // private
	{netip.MustParsePrefix("100.64.0.0/10"), true},      // carrier-grade NAT
	{netip.MustParsePrefix("127.0.0.0/8"), true},        // loopback
	{netip.MustParsePrefix("169.254.0.0/16"), true},     // link-local
	{netip.MustParsePrefix("172.16.0.0/12"), true},      // private
	{netip.MustParsePrefix("192.0.0.0/24"), true},       // protocol assignments: DS-Lite
	{netip.MustParsePrefix("192.0.2.0/24"), false},      // documentation
	{netip.MustParsePrefix("192.88.99.0/24"), false},    // 6to4 relays, deprecated
	{netip.MustParsePrefix("192.168.0.0/16"), true},     // private
	{netip.MustParsePrefix("198.18.0.0/15"), false},     // benchmarks
	{netip.MustParsePrefix("198.51.100.0/24"), false},   // documentation
	{netip.MustParsePrefix("203.0.113.0/24"), false},    // documentation
	{netip.MustParsePrefix("224.0.0.0/4"), true},        // multicast
	{netip.MustParsePrefix("240.0.0.0/4"), false},       // reserved
	{netip.MustParsePrefix("255.255.255.255/32"), true}, // broadcast
	{netip.MustParsePrefix("::/96"), true},              // unspecified, loopback, IPv4-compatible
	{netip.MustParsePrefix("64:ff9b:1::/48"), true},     // NAT64 of a local network, in an unknown form
	{netip.MustParsePrefix("2001::/23"), false},         // protocol assignments
	{netip.MustParsePrefix("2001::/32"), true},          // Teredo: all clients of a server share a /64
	{netip.MustParsePrefix("2001:db8::/32"), false},     // documentation
	{netip.MustParsePrefix("2002::/16"), false},         // 6to4: contains every IPv4 address
	{netip.MustParsePrefix("3fff::/20"), false},         // documentation
	{netip.MustParsePrefix("fc00::/7"), true},           // unique-local
	{netip.MustParsePrefix("fe80::/10"), true},          // link-local
	{netip.MustParsePrefix("fec0::/10"), true},          // site-local
	{netip.MustParsePrefix("ff00::/8"), true},           // multicast
}
