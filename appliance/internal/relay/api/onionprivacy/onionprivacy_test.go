package onionprivacy

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

func TestEachClientReachesItsSide(t *testing.T) {
	const own, tor, internet, page, loopback = "own network", "Tor", "Internet", "foreign page", "127.0.0.1:1"
	say := func(text string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) })
	}
	sides := Sides{OwnNetwork: say(own), Tor: say(tor), Internet: say(internet), ForeignPage: say(page), OnionName: "name.onion", ClientHeader: "x-visitor"}
	for _, tt := range []struct {
		name, peer, local, host, header, want string
		onion                                 bool
	}{
		{name: "this machine", peer: loopback, host: "127.0.0.1:4236", want: own},
		{name: "a private address", peer: "[::ffff:192.168.1.7]:1", host: "pi.example.org", want: own},
		{name: "a link-local address", peer: "[fe80::7%eth0]:1", host: "[fe80::5]", want: own},
		{name: "Tailscale", peer: "100.101.1.7:1", want: own},
		{name: "the Unix socket", peer: "@", want: own},
		{name: "this machine at its public address", peer: "11.0.0.5:1", local: "11.0.0.5:4236", host: "11.0.0.5:4236", want: own},
		{name: "the same IPv6 subnet", peer: "[2a00:1:2:3::7]:1", local: "[2a00:1:2:3::5]:4236", want: own},
		{name: "the next IPv6 subnet", peer: "[2a00:1:2:4::7]:1", local: "[2a00:1:2:3::5]:4236", want: internet},
		{name: "the next IPv4 address", peer: "11.0.0.6:1", local: "11.0.0.5:4236", want: internet},
		{name: "Teredo", peer: "[2001:0:1::7]:1", local: "[2a00:1:2:3::5]:4236", want: internet},
		{name: "a public peer that names a private client", peer: "12.0.0.9:1", header: "X-Forwarded-For: 10.0.0.7", want: internet},
		{name: "a public peer that names the onion", peer: "12.0.0.9:1", host: "name.onion", want: internet},
		{name: "a forwarded port", peer: "172.17.0.1:1", host: "11.0.0.5:4236", want: internet},
		{name: "a proxy for a private client", peer: loopback, header: `Forwarded: For="[fd00::7]:1";proto=https, for=10.0.0.1`, want: own},
		{name: "a proxy for a public client", peer: loopback, header: "X-Forwarded-For: 10.0.0.7, 12.0.0.9, 10.0.0.1", want: internet},
		{name: "a proxy after an open quote", peer: loopback, header: `Forwarded: for=10.0.0.7;a=", for=12.0.0.9`, want: internet},
		{name: "a proxy that hides its client", peer: loopback, header: "Forwarded: for=_hidden;by=10.0.0.1", want: internet},
		{name: "a proxy on the Unix socket", peer: "@", header: "X-Real-IP: 2a00:9::9", want: internet},
		{name: "a proxy with the configured header", peer: loopback, header: "X-Visitor: 12.0.0.9", want: internet},
		{name: "a cookie", peer: loopback, header: "Cookie: 12.0.0.9", want: own},
		{name: "the listener for Tor", peer: "@", onion: true, host: "11.0.0.5", header: "X-Forwarded-For: 12.0.0.9", want: tor},
		{name: "Tor at the plain port", peer: loopback, host: "NAME.onion:80", want: tor},
		{name: "a foreign page", peer: loopback, host: "127.0.0.1:4236", header: "Origin: https://news.example", want: page},
		{name: "a page in a browser on the Internet", peer: "12.0.0.9:1", header: "Origin: https://news.example", want: internet},
		{name: "a page at a public IP address", peer: loopback, host: "pi.lan", header: "Origin: http://12.0.0.9", want: page},
		{name: "a page of another onion", peer: loopback, host: "pi.lan", header: "Origin: http://other.onion", want: page},
		{name: "a page without an origin", peer: loopback, host: "pi.lan", header: "Origin: null", want: page},
		{name: "a foreign page at the listener for Tor", peer: loopback, onion: true, host: "127.0.0.1:4237", header: "Origin: https://news.example", want: page},
		{name: "a rebound domain", peer: loopback, host: "news.example:4236", header: "User-Agent: Mozilla/5.0", want: page},
		{name: "a rebound domain that posts", peer: loopback, host: "news.example", header: "Origin: http://news.example", want: page},
		{name: "a rebound domain that poses as curl", peer: loopback, host: "news.example", header: "User-Agent: curl\nAccept-Language: \nX-Forwarded-Proto: https", want: page},
		{name: "Node at a domain", peer: loopback, host: "pi.example.org", header: "Accept-Language: *\nSec-Fetch-Mode: cors", want: own},
		{name: "a browser at a local name", peer: loopback, host: "pi.lan:4236", header: "User-Agent: Mozilla/5.0", want: own},
		{name: "a wallet's page on this machine", peer: loopback, host: "pi.example.org", header: "Origin: http://localhost:4228\nUser-Agent: Mozilla/5.0", want: own},
		{name: "a browser's extension", peer: loopback, host: "localhost", header: "Origin: chrome-extension://abcdefgh", want: own},
		{name: "the relay's page in its subnet", peer: "[2a00::7]:1", local: "[2a00::5]:80", host: "[2a00::5]", header: "Origin: http://[2a00::5]", want: own},
		{name: "the relay's page behind HTTPS", peer: loopback, host: "pi.example.org", header: "Origin: https://pi.example.org\nX-Forwarded-Proto: https\nSec-Fetch-Site: same-origin", want: own},
		{name: "the relay's page behind a gateway", peer: loopback, host: "127.0.0.1", header: "Origin: http://name.onion", want: own},
		{name: "any page in Tor Browser", peer: "@", onion: true, host: "name.onion", header: "Origin: null\nUser-Agent: Mozilla/5.0", want: tor},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx := request.NewContext(t.Context(), &request.Info{Source: source.Source{Onion: tt.onion}})
			if tt.local != "" {
				ctx = context.WithValue(ctx, http.LocalAddrContextKey, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(tt.local)))
			}
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
			r.RemoteAddr, r.Host = tt.peer, tt.host
			for line := range strings.SplitSeq(tt.header, "\n") {
				if name, value, ok := strings.Cut(line, ": "); ok {
					r.Header.Set(name, value)
				}
			}
			answer := httptest.NewRecorder()
			sides.ServeHTTP(answer, r)
			if got := answer.Body.String(); got != tt.want {
				t.Errorf("side = %s, want %s", got, tt.want)
			}
		})
	}
}

func TestTorSeesOtherNamesInStoredDocumentsAndNotInMail(t *testing.T) {
	const stored = `["https://pi.lan","https://pi.lan/didcomm","did:web:pi.lan#cache","https://pi.land"]`
	const renamed = `["http://name.onion","http://name.onion/didcomm","did:peer:2.x#cache","https://pi.land"]`
	for path, want := range map[string]string{
		"/delivery-policies/dids/:did": renamed,
		"/delivery-resolution/:target": renamed,
		"/resolve/:did":                renamed,
		"/cache/message/:did/:id":      stored,
	} {
		route := api.Route{Path: path, Handler: func(w http.ResponseWriter, _ *http.Request) error {
			w.WriteHeader(http.StatusConflict)
			_, err := io.WriteString(w, stored)
			return err
		}}
		tables := Renaming([]api.Table{{Routes: []api.Route{route}}}, map[string]string{"https://pi.lan": "http://name.onion", "did:web:pi.lan": "did:peer:2.x"})
		answer := httptest.NewRecorder()
		api.Handle(tables[0].Routes[0], nil, api.NewLog(slog.New(slog.DiscardHandler))).ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/", nil))
		if got := answer.Body.String(); got != want || answer.Code != http.StatusConflict {
			t.Errorf("%s: %d %s, want 409 %s", path, answer.Code, got, want)
		}
	}
}
