package addresses

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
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
		for _, a := range Of(tt.config, Machine{tt.names, netip.MustParseAddrPort(tt.listener), []netip.Addr{netip.MustParseAddr("192.168.1.5")}, false}).Open() {
			got = append(got, fmt.Sprint(a.Kind, " ", a.URL))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestARelayThatHidesOffersNoPublicAddressAndNamesTheWaysThatItCloses(t *testing.T) {
	const onion, tor, machine = "http://x.onion", "onion ", " http://11.0.0.5:443 http://192.168.1.5:443"
	for _, tt := range []struct {
		settings, names string
		hides           bool
		closed, open    string
	}{
		{tor, "", true, "", onion + " http://192.168.1.5:443"},
		{tor + "proxies", "", true, ByProxy, onion + " http://192.168.1.5:443"},
		{tor + "proxies lan", "", true, ByProxy, "http://pi.lan " + onion + " http://192.168.1.5:443"},
		{tor + "socket", "", true, "", onion + " http://192.168.1.5:443 /run/s"},
		{tor + "socket headers", "", true, ByProxy, onion + " http://192.168.1.5:443 /run/s"},
		{tor + "files", "a.example pi.local", true, ByCertificate, onion + " https://pi.local"},
		{tor + "files", "*.a.example", true, ByCertificate, onion},
		{tor + "files", "11.0.0.5", true, ByCertificate, onion},
		{tor + "files", "pi.local *.lan", true, "", onion + " https://pi.local"},
		{tor + "files proxies", "a.example", true, ByBoth, onion},
		{tor + "files show", "a.example", false, "", onion + " https://a.example"},
		{tor + "proxies public", "", false, "", "https://a.example " + onion + machine},
		{tor + "acme", "", false, "", onion},
		{"files", "x.onion", false, "", "https://x.onion"},
		{"proxies", "", false, "", machine[1:]},
	} {
		var c config.Config
		for setting := range strings.FieldsSeq(tt.settings) {
			map[string]func(){
				"onion":   func() { c.OnionName = "x.onion" },
				"proxies": func() { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} },
				"socket":  func() { c.UnixSocket, c.UnixSource = "/run/s", "none" },
				"headers": func() { c.UnixSource = "headers" },
				"files":   func() { c.HTTPS.CertFile = "c" },
				"acme":    func() { c.HTTPS.Domains = []string{"a.example"} },
				"lan":     func() { c.PublicURL = "http://pi.lan" },
				"public":  func() { c.PublicURL = "https://a.example" },
				"show":    func() { c.ShowIP = true },
			}[setting]()
		}
		own := []netip.Addr{netip.MustParseAddr("11.0.0.5"), netip.MustParseAddr("192.168.1.5")}
		l := Of(c, Machine{strings.Fields(tt.names), netip.MustParseAddrPort("0.0.0.0:443"), own, false})
		var open []string
		for _, a := range l.Open() {
			open = append(open, a.URL)
		}
		if l.OnionIsPrivate() != tt.hides || OnionIsPrivate(c) != tt.hides || l.ClosedWay() != tt.closed || strings.Join(open, " ") != tt.open {
			t.Errorf("%s with %q: hides = %t, closed = %q, open = %q; want %t, %q, %q", tt.settings, tt.names, l.OnionIsPrivate(), l.ClosedWay(), open, tt.hides, tt.closed, tt.open)
		}
	}
}

func TestAContainerOffersNoAddressOfItsOwn(t *testing.T) {
	m := Machine{Listener: netip.MustParseAddrPort("0.0.0.0:4236"), Own: []netip.Addr{netip.MustParseAddr("172.18.0.2")}, Isolated: true}
	if got := Of(config.Config{PublicURL: "http://pi.local:8080"}, m).Open(); len(got) != 1 || got[0].URL != "http://pi.local:8080" {
		t.Errorf("got %v, want only the public URL", got)
	}
}
