package relaycmd

import (
	"net"
	"net/netip"
	"strings"
	"testing"
)

func TestTheRelayMovesToPort443UnlessARouterForwards(t *testing.T) {
	const v4, v6 = "11.22.33.44", "2a00:1122::1"
	for _, tt := range []struct {
		name, domain, own string
		want              bool
	}{
		{"a server with IPv4", "::ffff:" + v4, v4, true},
		{"a server with IPv6 alone", v6, v6, true},
		{"a server with both", v4 + " " + v6, v4 + " " + v6, true},
		{"a home without a public IPv4 address", v6, "192.168.1.5 " + v6, true},
		{"a home whose router forwards IPv4", v4 + " " + v6, "192.168.1.5 " + v6, false},
		{"a name in the own network", "fd00::5", "fd00::5", false},
		{"another machine", v6, "2a00:1122::2", false},
	} {
		var domain []netip.Addr
		var own []net.Addr
		for text := range strings.FieldsSeq(tt.domain) {
			domain = append(domain, netip.MustParseAddr(text))
		}
		for text := range strings.FieldsSeq(tt.own) {
			a := netip.MustParseAddr(text)
			own = append(own, &net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(24, a.BitLen())})
		}
		if got := isCalledDirectly(domain, own); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
