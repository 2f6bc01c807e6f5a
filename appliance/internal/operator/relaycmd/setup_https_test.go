package relaycmd

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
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
		{"a name on the local network", "fd00::5", "fd00::5", false},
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

func TestHTTPSForAnotherNameKeepsTheAddressesOrRefuses(t *testing.T) {
	const (
		acme  = "HOLDMAIL_ACME_DOMAIN="
		url   = "HOLDMAIL_PUBLIC_URL="
		onion = "duckduckgogg42xjoc72x3sjasowoarfbgcmvfimaftt6twagswzczad.onion"
	)
	for _, tt := range []struct {
		before                       string
		port                         uint16
		domains, publicURL, required string
		refusal                      string
	}{
		{domains: "new.example"},
		{before: acme + "old.example", domains: "new.example,old.example"},
		{before: acme + "b.example,a.example", domains: "new.example,b.example,a.example"},
		{before: acme + "old.example,new.example", domains: "new.example,old.example"},
		{before: acme + "new.example,old.example", domains: "new.example,old.example", publicURL: "https://new.example"},
		{before: acme + "old.example " + url + "https://old.example:8443", domains: "new.example,old.example", publicURL: "https://new.example:8443"},
		{before: url + "https://proxy.example/didcomm", domains: "new.example,proxy.example", required: "new.example,proxy.example"},
		{before: url + "http://localhost:4236", domains: "new.example"},
		{before: "HOLDMAIL_ONION_LISTEN=127.0.0.1:1 HOLDMAIL_ONION_NAME=" + onion, domains: "new.example"},
		{before: acme + "new.example " + url + "https://new.example:4236", port: 443, refusal: "--port 4236"},
		{before: url + "http://pi.lan:4236", refusal: unsetPublicURL()},
		{before: url + "https://proxy.example/relay", refusal: unsetPublicURL()},
		{before: url + "https://proxy.example:8443", refusal: unsetPublicURL()},
		{before: url + "https://93.184.216.34", refusal: unsetPublicURL()},
		{before: url + "http://" + onion, refusal: "HOLDMAIL_ONION_NAME=" + onion},
		{before: "HOLDMAIL_ONION_NAME=" + onion, refusal: "tor --write"},
	} {
		before, _, err := config.Load(config.Flags{}, append(strings.Fields(tt.before), "HOME=/home/ann", "HOLDMAIL_ACME_ACCEPT_TERMS=yes"))
		if err != nil {
			t.Fatal(err)
		}
		n := planNames(before, []string{"new.example"}, cmp.Or(tt.port, before.Port))
		if required, err := n.check(func(string) bool { return false }); err != nil || len(required) != 1 {
			t.Errorf("%s: addresses that lead nowhere give %v, %v; want only the new name required", tt.before, required, err)
		}
		required, err := n.check(func(string) bool { return true })
		if tt.refusal != "" {
			if err == nil || !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("%s: got %v, want a refusal with %q", tt.before, err, tt.refusal)
			}
			continue
		}
		got := [3]string{strings.Join(n.all(), ","), n.publicURL, strings.Join(required, ",")}
		if want := [3]string{tt.domains, tt.publicURL, cmp.Or(tt.required, "new.example")}; got != want || err != nil {
			t.Errorf("%s: domains, URL and required names = %q, %v; want %q", tt.before, got, err, want)
		}
	}
}

func TestOnlyTheNamedPublicURLIsGivenUp(t *testing.T) {
	const lan, onion = "http://pi.lan:4236", "duckduckgogg42xjoc72x3sjasowoarfbgcmvfimaftt6twagswzczad.onion"
	for _, tt := range []struct{ publicURL, onion, named, refusal string }{
		{lan, "", lan + "/didcomm", "<nil>"},
		{lan, "", "http://other.lan:4236", "--give-up"},
		{lan, onion, lan, "tor --write"},
		{"", onion, "http://" + onion, "--give-up"},
	} {
		before := config.Config{PublicURL: tt.publicURL, OnionName: tt.onion, BasePath: "/didcomm"}
		n := planNames(before, []string{"new.example"}, 443)
		errNamed := n.giveUp(tt.named, before)
		_, err := n.check(func(string) bool { return true })
		if err = cmp.Or(errNamed, err); !strings.Contains(fmt.Sprint(err), tt.refusal) || n.publicURL != "" {
			t.Errorf("%+v: got %v and the public URL %q", tt, err, n.publicURL)
		}
	}
}
