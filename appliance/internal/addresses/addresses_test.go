package addresses

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
)

func TestEveryAddressIsListed(t *testing.T) {
	files, acme := config.HTTPS{CertFile: "c"}, config.HTTPS{Domains: []string{"a.example", "b.example"}}
	for _, tt := range []struct {
		name, listener string
		config         config.Config
		names, want    []string
	}{
		{"nothing set", "[::]:4236", config.Config{}, nil, []string{"local network http://192.168.1.5:4236"}},
		{"behind a proxy", "127.0.0.1:4236", config.Config{PublicURL: "https://a.example", BasePath: "/m", UnixSocket: "/run/s"}, nil,
			[]string{"domain https://a.example/m", "this machine http://127.0.0.1:4236/m", "Unix socket /run/s"}},
		{"two domains and Tor", "0.0.0.0:4236", config.Config{PublicURL: "https://a.example", OnionName: "x.onion", HTTPS: acme}, acme.Domains,
			[]string{"domain https://a.example", "domain https://b.example", "onion http://x.onion"}},
		{"another port outside", "[fd00::1]:4236", config.Config{PublicURL: "https://a.example:8443", HTTPS: acme}, acme.Domains,
			[]string{"domain https://a.example:8443", "domain https://b.example:8443"}},
		{"only the second domain has a certificate", "0.0.0.0:4236", config.Config{PublicURL: "https://a.example:8443", HTTPS: acme}, acme.Domains[1:],
			[]string{"domain https://a.example:8443", "domain https://b.example:8443"}},
		{"a certificate without the IP address", "0.0.0.0:4236", config.Config{HTTPS: files}, []string{"pi.local"}, []string{"local network https://pi.local:4236"}},
		{"certificate files", "0.0.0.0:4236", config.Config{HTTPS: files}, []string{"pi.local", "*.a.example", "192.168.1.5"},
			[]string{"local network https://pi.local:4236", "local network https://192.168.1.5:4236"}},
	} {
		var got []string
		for _, a := range List(tt.config, tt.names, netip.MustParseAddrPort(tt.listener), []netip.Addr{netip.MustParseAddr("192.168.1.5")}) {
			got = append(got, fmt.Sprint(a.Kind, " ", a.URL))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
