package ipaddr_test

import (
	"net/netip"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
)

func TestPublicAndAnonymous(t *testing.T) {
	for _, tt := range []struct {
		name              string
		public, anonymous bool
		addresses         []string
	}{
		{"public", true, false, []string{
			"1.1.1.1", "9.255.255.255", "11.0.0.1", "100.63.255.255", "100.128.0.0", "126.255.255.255", "128.0.0.1", "172.15.255.255", "172.32.0.0",
			"192.0.1.1", "192.167.1.1", "192.169.0.1", "198.17.0.1", "223.255.255.255", "2606:4700::1111", "2001:4860::8888", "2a00::1",
			"::ffff:1.1.1.1", "64:ff9b::101:101", "::ffff:0:1.1.1.1",
		}},
		{"shared or local", false, true, []string{
			"0.0.0.0", "0.1.2.3", "10.0.0.1", "100.64.0.1", "100.127.255.255", "127.0.0.1", "127.255.255.255", "169.254.169.254", "172.16.0.1",
			"172.31.255.255", "192.0.0.1", "192.168.0.1", "224.0.0.1", "239.255.255.255", "255.255.255.255", "::", "::1", "::7f00:1", "64:ff9b:1::1",
			"2001::1", "fc00::1", "fd00::1", "fe80::1", "fe80::1%eth0", "febf::1", "fec0::1", "ff02::1", "::ffff:127.0.0.1", "::ffff:10.0.0.1",
			"64:ff9b::7f00:1", "64:ff9b::c0a8:1", "::ffff:0:10.0.0.1",
		}},
		{"not public, but of one client", false, false, []string{
			"192.0.2.1", "192.88.99.1", "198.18.0.1", "198.19.255.255", "198.51.100.1", "203.0.113.1", "240.0.0.1", "255.255.255.254", "100::1",
			"2001:1::1", "2001:db8::1", "2002:7f00:1::", "3fff::1", "4000::1", "5f00::1", "fe00::1", "::ffff:203.0.113.1",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, text := range tt.addresses {
				a := netip.MustParseAddr(text)
				if public, anonymous := ipaddr.Public(a), ipaddr.Anonymous(a); public != tt.public || anonymous != tt.anonymous {
					t.Errorf("%s: public %t, anonymous %t; want %t, %t", text, public, anonymous, tt.public, tt.anonymous)
				}
			}
		})
	}
	if none := (netip.Addr{}); ipaddr.Public(none) || ipaddr.Anonymous(none) {
		t.Error("the zero Addr is public or anonymous")
	}
}

func TestUnwrap(t *testing.T) {
	for text, want := range map[string]string{
		"192.0.2.1":           "192.0.2.1",
		"::ffff:192.0.2.1":    "192.0.2.1",
		"::ffff:0:192.0.2.1":  "192.0.2.1",
		"64:ff9b::192.0.2.1":  "192.0.2.1",
		"64:ff9b:1::c000:201": "64:ff9b:1::c000:201",
		"::192.0.2.1":         "::192.0.2.1",
		"2002:c000:201::":     "2002:c000:201::",
		"fe80::1%eth0":        "fe80::1",
	} {
		if got := ipaddr.Unwrap(netip.MustParseAddr(text)); got != netip.MustParseAddr(want) {
			t.Errorf("Unwrap(%s) = %s, want %s", text, got, want)
		}
	}
}
