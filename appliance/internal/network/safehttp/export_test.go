package safehttp

import (
	"net/netip"
	"slices"
)

// NewPublicCourier returns a Courier that treats some addresses of this machine as public, so
// that tests see the failures of public hosts. By default these are all loopback addresses.
func NewPublicCourier(o Options, prefixes ...string) *Courier {
	c := NewCourier(o)
	c.public = func(a netip.Addr) bool {
		inside := func(text string) bool { return netip.MustParsePrefix(text).Contains(a.Unmap()) }
		return len(prefixes) == 0 && a.Unmap().IsLoopback() || slices.ContainsFunc(prefixes, inside)
	}
	return c
}
