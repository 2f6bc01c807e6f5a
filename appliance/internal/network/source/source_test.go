package source_test

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
)

func rules(proxies ...string) *source.Rules {
	r := &source.Rules{Header: source.ForwardedFor, IPv6Bits: 64, Log: slog.New(slog.DiscardHandler)}
	for _, p := range proxies {
		r.Proxies = append(r.Proxies, netip.MustParsePrefix(p))
	}
	return r
}

// request returns a request from a peer. Headers are given as name, value, name, value.
func request(peer string, headers ...string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.RemoteAddr = peer
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	return r
}

func tcp() source.Listener { return source.Listener{Name: "tcp"} }

func TestWhichAddressesIdentifyAClient(t *testing.T) {
	for _, tt := range []struct{ address, key, network string }{
		{"203.0.113.9", "203.0.113.9/32", ""},
		{"::ffff:203.0.113.9", "203.0.113.9/32", ""},
		{"64:ff9b::203.0.113.9", "203.0.113.9/32", ""},
		{"::ffff:0:203.0.113.9", "203.0.113.9/32", ""},
		{"2001:db8:1:2:3:4:5:6", "2001:db8:1:2::/64", "2001:db8:1::/48"},
		{"2002:cb00:7109:1::1", "2002:cb00:7109:1::/64", "2002:cb00:7109::/48"},
		{"172.15.255.255", "172.15.255.255/32", ""},
		{"172.32.0.0", "172.32.0.0/32", ""},
		{"100.63.255.255", "100.63.255.255/32", ""},
		{"100.128.0.0", "100.128.0.0/32", ""},
		{"fe00::1", "fe00::/64", "fe00::/48"},

		{"127.0.0.1", "", ""}, {"127.255.0.3", "", ""}, {"::1", "", ""}, {"::ffff:127.0.0.1", "", ""},
		{"10.0.0.1", "", ""}, {"172.16.0.1", "", ""}, {"172.31.255.255", "", ""}, {"192.168.1.1", "", ""},
		{"::ffff:10.0.0.1", "", ""}, {"::ffff:172.16.0.1", "", ""}, {"::ffff:192.168.1.1", "", ""},
		{"169.254.1.1", "", ""}, {"::ffff:169.254.1.1", "", ""},
		{"fe80::1", "", ""}, {"fe80::1%eth0", "", ""}, {"febf::1", "", ""}, {"fec0::1", "", ""},
		{"fc00::1", "", ""}, {"fdff::1", "", ""},
		{"100.64.0.1", "", ""}, {"100.127.255.255", "", ""}, {"::ffff:100.64.0.1", "", ""},
		{"0.0.0.0", "", ""}, {"::", "", ""}, {"::ffff:0.0.0.0", "", ""}, {"::203.0.113.9", "", ""},
		{"64:ff9b::10.0.0.1", "", ""}, {"64:ff9b:1::203.0.113.9", "", ""}, {"2001:0:cb00:7109::1", "", ""},
		{"192.0.0.2", "", ""}, {"224.0.0.1", "", ""}, {"ff02::1", "", ""}, {"255.255.255.255", "", ""},
	} {
		t.Run(tt.address, func(t *testing.T) {
			got := rules().Identify(request(netip.AddrPortFrom(netip.MustParseAddr(tt.address), 4000).String()), tcp())
			var key, network string
			if got.Key.IsValid() {
				key = got.Key.String()
			}
			if got.Network.IsValid() {
				network = got.Network.String()
			}
			if key != tt.key || network != tt.network || got.Known() != (tt.key != "") {
				t.Errorf("key %q, network %q; want %q, %q", key, network, tt.key, tt.network)
			}
		})
	}
}

func TestIPv6BitsSetTheLengthOfTheKey(t *testing.T) {
	r := rules()
	r.IPv6Bits = 56
	got := r.Identify(request("[2001:db8:1:234::5]:1"), tcp())
	if want := "2001:db8:1:200::/56"; got.Name() != want {
		t.Errorf("key %s, want %s", got.Name(), want)
	}
}

func TestPeerNetwork(t *testing.T) {
	r := rules("203.0.113.7/32")
	for remote, want := range map[string]string{
		"[2001:db8:1:2::3]:4000": "2001:db8:1::/48",
		"[2001:db8:1:3::3]:4000": "2001:db8:1::/48",
		"203.0.113.9:4000":       "203.0.113.9/32",
		"203.0.113.7:4000":       "", // a proxy
		"10.0.0.1:4000":          "",
	} {
		at := net.TCPAddrFromAddrPort(netip.MustParseAddrPort(remote))
		if got := r.PeerNetwork(at); got != want {
			t.Errorf("PeerNetwork(%s) = %q, want %q", remote, got, want)
		}
	}
}

func TestForwardingHeaders(t *testing.T) {
	const proxy = "10.0.0.1:999" // rules trust all of 10.0.0.0/8
	long := strings.Repeat("198.51.100.7, ", 2000)
	for _, tt := range []struct {
		name, peer string
		want       string // the source's name
		headers    []string
	}{
		{"one proxy", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "203.0.113.9"}},
		{"a port", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "203.0.113.9:4000"}},
		{"IPv6", proxy, "2001:db8::/64", []string{"X-Forwarded-For", "2001:db8::9"}},
		{"IPv6 in brackets", proxy, "2001:db8::/64", []string{"X-Forwarded-For", "[2001:db8::9]"}},
		{"IPv6 and a port", proxy, "2001:db8::/64", []string{"X-Forwarded-For", "[2001:db8::9]:4000"}},
		{"IPv4-mapped", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "::ffff:203.0.113.9"}},
		{"several proxies", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "203.0.113.9, 10.2.0.1,10.3.0.1"}},
		{"an empty entry is ignored", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "203.0.113.9, ,"}},

		{"an untrusted peer's header", "198.51.100.1:1", "198.51.100.1/32", []string{"X-Forwarded-For", "203.0.113.9"}},
		{"an untrusted private peer's header", "192.168.1.1:1", "tcp", []string{"X-Forwarded-For", "203.0.113.9"}},
		{"spoofed on the left", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "198.51.100.7, 203.0.113.9"}},
		{"spoofed as a proxy", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "10.9.9.9, 203.0.113.9"}},
		{"a line of the client's own", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "198.51.100.7", "X-Forwarded-For", "203.0.113.9"}},
		{"nonsense on the left", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", "\"'; drop, 203.0.113.9"}},
		{"over-long on the left", proxy, "203.0.113.9/32", []string{"X-Forwarded-For", long + "203.0.113.9"}},

		{"no header", proxy, "tcp", nil},
		{"empty", proxy, "tcp", []string{"X-Forwarded-For", ""}},
		{"only proxies", proxy, "tcp", []string{"X-Forwarded-For", "10.0.0.2"}},
		{"a private client", proxy, "tcp", []string{"X-Forwarded-For", "192.168.1.7"}},
		{"no address", proxy, "tcp", []string{"X-Forwarded-For", "unknown"}},
		{"nonsense on the right", proxy, "tcp", []string{"X-Forwarded-For", "203.0.113.9, x"}},
		{"a zone", proxy, "tcp", []string{"X-Forwarded-For", "2001:db8::1%eth0"}},
		{"an over-long entry", proxy, "tcp", []string{"X-Forwarded-For", strings.Repeat("0", 100) + "203.0.113.9"}},
		{"an open bracket", proxy, "tcp", []string{"X-Forwarded-For", "[2001:db8::1"}},
		{"IPv4 in brackets", proxy, "tcp", []string{"X-Forwarded-For", "[203.0.113.9]"}},
		{"too many proxies", proxy, "tcp", []string{"X-Forwarded-For", "203.0.113.9" + strings.Repeat(", 10.0.0.2", 17)}},

		{"Forwarded", proxy, "203.0.113.9/32", []string{"Forwarded", "for=203.0.113.9"}},
		{"Forwarded, all of it", proxy, "203.0.113.9/32", []string{"Forwarded", `proto=https;For="203.0.113.9:_port";by=10.0.0.1`, "Forwarded", `by=10.0.0.1; FOR="203.0.113.9:81" ;host="a;for=1.1.1.1,b\""`}},
		{"Forwarded, IPv6", proxy, "2001:db8::/64", []string{"Forwarded", `for="[2001:db8::9]:4711"`}},
		{"Forwarded, several proxies", proxy, "203.0.113.9/32", []string{"Forwarded", `for=203.0.113.9, for=10.0.0.2;by="x,y"`}},
		{"Forwarded, an open quote on the left", proxy, "203.0.113.9/32", []string{"Forwarded", `for="evil, for=203.0.113.9`}},
		{"Forwarded, spoofed", proxy, "203.0.113.9/32", []string{"Forwarded", `for=198.51.100.7, for="203.0.113.9"`}},
		{"Forwarded, unknown", proxy, "tcp", []string{"Forwarded", "for=203.0.113.9, for=unknown"}},
		{"Forwarded, hidden", proxy, "tcp", []string{"Forwarded", "for=_gazonk"}},
		{"Forwarded, for twice", proxy, "tcp", []string{"Forwarded", "for=203.0.113.9;for=203.0.113.9"}},
		{"Forwarded, no for", proxy, "tcp", []string{"Forwarded", "by=203.0.113.9"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := rules("10.0.0.0/8")
			if len(tt.headers) > 0 && tt.headers[0] == "Forwarded" {
				r.Header = source.Forwarded
			}
			if got := r.Identify(request(tt.peer, tt.headers...), tcp()); got.Name() != tt.want {
				t.Errorf("source %s, want %s", got.Name(), tt.want)
			}
		})
	}
}

// If the other header counted, a client could hide its source behind it, and use the larger
// budget that unidentified clients share.
func TestOnlyTheConfiguredForwardingHeaderIsRead(t *testing.T) {
	for _, tt := range []struct {
		name                     string
		header                   source.Header
		xForwardedFor, forwarded string
		want                     string
	}{
		{"another client", source.ForwardedFor, "203.0.113.9", "for=1.1.1.1", "203.0.113.9/32"},
		{"nonsense", source.ForwardedFor, "203.0.113.9", "for=_x", "203.0.113.9/32"},
		{"empty", source.ForwardedFor, "203.0.113.9", "", "203.0.113.9/32"},
		{"Forwarded, another client", source.Forwarded, "1.1.1.1", "for=203.0.113.9", "203.0.113.9/32"},
		{"Forwarded, nonsense", source.Forwarded, "x", "for=203.0.113.9", "203.0.113.9/32"},
		{"a header of one address is missing", "cf-connecting-ip", "1.1.1.1", "for=1.1.1.1", "tcp"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := rules("10.0.0.0/8")
			r.Header = tt.header
			got := r.Identify(request("10.0.0.1:9", "X-Forwarded-For", tt.xForwardedFor, "Forwarded", tt.forwarded), tcp())
			if got.Name() != tt.want {
				t.Errorf("source %s, want %s", got.Name(), tt.want)
			}
		})
	}
}

func TestAnyHeaderNamesTheClientOfATrustedProxy(t *testing.T) {
	onion := source.Listener{Name: "onion", Trust: source.TrustNobody, Onion: true}
	for _, tt := range []struct {
		name, peer, value string
		listener          source.Listener
		want              string
	}{
		{"IPv4", "10.0.0.1:9", "203.0.113.9", tcp(), "203.0.113.9"},
		{"IPv6", "10.0.0.1:9", "2001:db8::9", tcp(), "2001:db8::9"},
		{"after a forged address", "10.0.0.1:9", "1.1.1.1, 203.0.113.9", tcp(), "203.0.113.9"},
		{"nonsense", "10.0.0.1:9", "me", tcp(), "10.0.0.1"},
		{"from a stranger", "198.51.100.1:9", "203.0.113.9", tcp(), "198.51.100.1"},
		{"through Tor", "10.0.0.1:9", "203.0.113.9", onion, "10.0.0.1"},
	} {
		r := rules("10.0.0.0/8")
		r.Header = "cf-connecting-ip"
		if got := r.Identify(request(tt.peer, "CF-Connecting-IP", tt.value, "X-Forwarded-For", "1.1.1.1"), tt.listener); got.String() != tt.want {
			t.Errorf("%s: source %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestOneWarningForAProxyThatSetsTheOtherHeader(t *testing.T) {
	for _, tt := range []struct {
		name    string
		headers []string
		want    int
	}{
		{"only the other header", []string{"Forwarded", "for=203.0.113.9"}, 1},
		{"both headers", []string{"X-Forwarded-For", "203.0.113.9", "Forwarded", "for=1.1.1.1"}, 0},
		{"the configured header", []string{"X-Forwarded-For", "203.0.113.9"}, 0},
		{"no header", nil, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var out bytes.Buffer
			r := rules("10.0.0.0/8")
			r.Log = slog.New(slog.NewTextHandler(&out, nil))
			for range 3 {
				r.Identify(request("10.0.0.1:9", tt.headers...), tcp())
			}
			if got := strings.Count(out.String(), "HOLDMAIL_FORWARDING_HEADER"); got != tt.want {
				t.Errorf("%d warnings, want %d:\n%s", got, tt.want, &out)
			}
		})
	}
}

func TestATrustedProxyIsNotAClient(t *testing.T) {
	if got := rules("203.0.113.0/24").Identify(request("203.0.113.1:9"), tcp()); got.Known() || got.Addr.String() != "203.0.113.1" {
		t.Errorf("source %+v, want an address that identifies no client", got)
	}
}

func TestTheListenerDecidesWhetherForwardingHeadersCount(t *testing.T) {
	for _, tt := range []struct {
		name     string
		listener source.Listener
		peer     string
		want     string
	}{
		{"a Unix socket", source.Listener{Name: "unix"}, "@", "unix"},
		{"a Unix socket for proxies", source.Listener{Name: "unix", Trust: source.TrustAll}, "@", "203.0.113.9/32"},
		{"connections that name their client", source.Listener{Name: "tcp", Trust: source.TrustNobody}, "10.0.0.1:9", "tcp"},
		{"a client that the connection names", source.Listener{Name: "tcp", Trust: source.TrustNobody}, "198.51.100.7:9", "198.51.100.7/32"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := rules("10.0.0.0/8").Identify(request(tt.peer, "X-Forwarded-For", "203.0.113.9"), tt.listener)
			if got.Name() != tt.want || got.Listener != tt.listener.Name {
				t.Errorf("source %s on %s, want %s", got.Name(), got.Listener, tt.want)
			}
		})
	}
}

func TestOneWarningForAnUntrustedProxy(t *testing.T) {
	for _, tt := range []struct {
		name, peer string
		header     string
		proxies    []string
		want       int
	}{
		{"private peer", "192.168.1.1:1", "X-Forwarded-For", nil, 1},
		{"the other header", "[fe80::1%eth0]:1", "Forwarded", nil, 1},
		{"Unix socket", "@", "Forwarded", nil, 1},
		{"no such header", "192.168.1.1:1", "X-Real-Ip", nil, 0},
		{"public peer", "203.0.113.9:1", "X-Forwarded-For", nil, 0},
		{"another proxy is trusted", "192.168.1.1:1", "X-Forwarded-For", []string{"10.0.0.0/8"}, 1},
		{"a trusted proxy names another", "10.0.0.1:1", "X-Forwarded-For", []string{"10.0.0.0/8", "203.0.113.0/24"}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var out bytes.Buffer
			r := rules(tt.proxies...)
			r.Log = slog.New(slog.NewTextHandler(&out, nil))
			for range 3 {
				r.Identify(request(tt.peer, tt.header, "203.0.113.9"), tcp())
			}
			if got := strings.Count(out.String(), "level=WARN"); got != tt.want {
				t.Errorf("%d warnings, want %d:\n%s", got, tt.want, &out)
			}
		})
	}
}

func TestTheAdviceSuitsTheUntrustedProxy(t *testing.T) {
	for peer, want := range map[string]string{
		"@":                "set HOLDMAIL_LISTEN_UNIX_SOURCE=headers",
		"192.168.1.1:1":    "add 192.168.1.1 to HOLDMAIL_TRUSTED_PROXIES",
		"[fe80::1%eth0]:1": "add fe80::1 to HOLDMAIL_TRUSTED_PROXIES",
	} {
		r := rules()
		r.Identify(request(peer, "Forwarded", "203.0.113.9"), tcp())
		if got := source.HowToTrust(r.UntrustedProxies()[0]); !strings.HasSuffix(got, want) {
			t.Errorf("the advice about %s is %q, want %q", peer, got, want)
		}
	}
}

func TestOnlyAFewUntrustedProxiesAreReported(t *testing.T) {
	r := rules()
	r.Header = "x-real-ip"
	for n := range 100 {
		r.Identify(request(fmt.Sprintf("10.89.0.%d:%d", n/2, n+1), "X-Real-Ip", "203.0.113.9"), tcp())
	}
	if got, want := r.UntrustedProxies(), []string{"10.89.0.0", "10.89.0.1", "10.89.0.2", "10.89.0.3"}; !slices.Equal(got, want) {
		t.Errorf("UntrustedProxies = %q, want %q", got, want)
	}
}

// A client cannot change its source by anything that it writes into a forwarding header, as
// long as the trusted proxy appends the address that it sees.
func FuzzForwarded(f *testing.F) {
	for _, text := range []string{"", "1.2.3.4", "for=1.2.3.4", `for="[2001:db8::1]:80"`, `for="a\`, `"`, `a\"`, "_x, unknown", ",,,", "10.0.0.1,10.0.0.2", ";for=1.1.1.1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, tt := range []struct {
			header  source.Header
			headers []string
		}{
			{source.ForwardedFor, []string{"X-Forwarded-For", text + ", 203.0.113.9", "Forwarded", text}},
			{source.ForwardedFor, []string{"X-Forwarded-For", text, "X-Forwarded-For", "203.0.113.9", "Forwarded", text}},
			{source.Forwarded, []string{"Forwarded", text + `, for="203.0.113.9:80";proto=https`, "X-Forwarded-For", text}},
			{source.Forwarded, []string{"Forwarded", text, "Forwarded", "for=203.0.113.9", "X-Forwarded-For", text}},
		} {
			r := rules("10.0.0.0/8")
			r.Header = tt.header
			if got := r.Identify(request("10.0.0.1:9", tt.headers...), tcp()); got.Name() != "203.0.113.9/32" {
				t.Errorf("%s, %q: source %s", tt.header, tt.headers, got.Name())
			}
			// Without a proxy's entry the text may name any client, but must not cause a panic.
			r.Identify(request("10.0.0.1:9", "X-Forwarded-For", text, "Forwarded", text), tcp())
		}
	})
}

func TestTheSchemeIsTheOneThatATrustedProxyNames(t *testing.T) {
	for _, tt := range []struct {
		name, peer, header, value string
		kind                      source.Header
		tls                       bool
		want                      string
	}{
		{"plain", "203.0.113.9:1", "", "", source.ForwardedFor, false, "http"},
		{"TLS", "203.0.113.9:1", "", "", source.ForwardedFor, true, "https"},
		{"an untrusted peer's header", "203.0.113.9:1", "X-Forwarded-Proto", "https", source.ForwardedFor, false, "http"},
		{"a trusted proxy's header", "10.0.0.1:1", "X-Forwarded-Proto", "HTTPS", source.ForwardedFor, false, "https"},
		{"several proxies", "10.0.0.1:1", "X-Forwarded-Proto", "http, https", source.ForwardedFor, false, "https"},
		{"nonsense", "10.0.0.1:1", "X-Forwarded-Proto", "ftp", source.ForwardedFor, false, "http"},
		{"the other header", "10.0.0.1:1", "Forwarded", "for=192.0.2.1;proto=https", source.ForwardedFor, false, "http"},
		{"Forwarded", "10.0.0.1:1", "Forwarded", `for=192.0.2.9, for=192.0.2.1;Proto="https"`, source.Forwarded, false, "https"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.RemoteAddr = tt.peer
			if tt.header != "" {
				r.Header.Set(tt.header, tt.value)
			}
			if tt.tls {
				r.TLS = &tls.ConnectionState{}
			}
			rules := &source.Rules{Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, Header: tt.kind, IPv6Bits: 64, Log: slog.New(slog.DiscardHandler)}
			if got := rules.Identify(r, tcp()).Scheme; got != tt.want {
				t.Errorf("scheme %q, want %q", got, tt.want)
			}
		})
	}
}
