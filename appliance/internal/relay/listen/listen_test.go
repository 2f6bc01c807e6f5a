package listen

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// proxyV2 returns a PROXY header of version 2 for a TCP connection between two addresses, as the
// specification defines it.
func proxyV2(command byte, from, to netip.AddrPort, tlv ...byte) string {
	var b bytes.Buffer
	b.WriteString("\r\n\r\n\x00\r\nQUIT\n")
	b.WriteByte(0x20 | command)
	family := byte(0x11)
	if from.Addr().Is6() {
		family = 0x21
	}
	b.WriteByte(family)
	addresses := append(from.Addr().AsSlice(), to.Addr().AsSlice()...)
	binary.Write(&b, binary.BigEndian, uint16(len(addresses)+4+len(tlv)))
	b.Write(addresses)
	binary.Write(&b, binary.BigEndian, []uint16{from.Port(), to.Port()})
	b.Write(tlv)
	return b.String()
}

func TestPROXYHeaders(t *testing.T) {
	client4, client6 := netip.MustParseAddrPort("203.0.113.9:4000"), netip.MustParseAddrPort("[2001:db8::9]:4000")
	relay4, relay6 := netip.MustParseAddrPort("203.0.113.1:80"), netip.MustParseAddrPort("[2001:db8::1]:80")
	const trusted, untrusted, unixSocket = "127.0.0.0/8", "10.0.0.0/8", ""
	for _, tt := range []struct {
		name, proxies, header string
		want                  string // the source; "" if the connection is refused
	}{
		{"v1", trusted, "PROXY TCP4 203.0.113.9 203.0.113.1 4000 80\r\n", "203.0.113.9/32"},
		{"v1, IPv6", trusted, "PROXY TCP6 2001:db8::9 2001:db8::1 4000 80\r\n", "2001:db8::/64"},
		{"v1, unknown", trusted, "PROXY UNKNOWN\r\n", "tcp"},
		{"v2", trusted, proxyV2(1, client4, relay4), "203.0.113.9/32"},
		{"v2, IPv6 and an extension", trusted, proxyV2(1, client6, relay6, 4, 0, 1, 'x'), "2001:db8::/64"},
		{"v2, the proxy itself", trusted, proxyV2(0, client4, relay4), "tcp"},
		{"on a Unix socket", unixSocket, proxyV2(1, client4, relay4), "203.0.113.9/32"},
		{"an untrusted peer without a header", untrusted, "", "tcp"},

		{"missing", trusted, "", ""},
		{"missing on a Unix socket", unixSocket, "", ""},
		{"from an untrusted peer", untrusted, "PROXY TCP4 203.0.113.9 203.0.113.1 4000 80\r\n", ""},
		{"v2 from an untrusted peer", untrusted, proxyV2(1, client4, relay4), ""},
		{"malformed", trusted, "PROXY TCP4 203.0.113.9\r\n", ""},
		{"another version", trusted, strings.Replace(proxyV2(1, client4, relay4), "\x21", "\x31", 1), ""},
		{"without a line end", trusted, "PROXY TCP4 " + strings.Repeat("2", 200), ""},
		{"too long", trusted, proxyV2(1, client4, relay4, make([]byte, 5000)...), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			network, address := "tcp", "127.0.0.1:0"
			if tt.proxies == unixSocket {
				network, address = "unix", filepath.Join(t.TempDir(), "s")
			}
			l, err := net.Listen(network, address)
			if err != nil {
				t.Fatal(err)
			}
			rules := &source.Rules{IPv6Bits: 64}
			listener := Listener{requireProxyHeader(connlimit.EndStalled(l, connlimit.StallTimeout)), source.Listener{Name: "tcp", Trust: source.TrustNobody}}
			if tt.proxies != unixSocket {
				rules.Proxies = []netip.Prefix{netip.MustParsePrefix(tt.proxies)}
				listener.Listener = proxyHeaderFrom(connlimit.EndStalled(l, connlimit.StallTimeout), rules.Proxies)
			}
			server := &http.Server{
				BaseContext: func(net.Listener) context.Context {
					return request.NewContext(t.Context(), &request.Info{Listener: listener.Source})
				},
				Handler: request.Identify(rules)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					io.WriteString(w, request.Of(r).Source.Name())
				})),
			}
			var g sync.WaitGroup
			defer g.Wait()
			g.Go(func() { _ = server.Serve(listener) })
			defer server.Close()

			conn, err := net.Dial(network, l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			// The forwarding header must be ignored.
			fmt.Fprint(conn, tt.header+"GET / HTTP/1.1\r\nHost: relay\r\nX-Forwarded-For: 198.51.100.7\r\n\r\n")
			answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if tt.want == "" {
				if err == nil && answer.StatusCode == http.StatusOK {
					t.Error("the request was answered, want that the connection is refused")
				}
				return
			}
			if got := bodyOf(answer, err); got != tt.want {
				t.Errorf("source %q, want %q", got, tt.want)
			}
		})
	}
}

func TestAProxyThatSendsNoHeaderTimesOut(t *testing.T) {
	for name, listen := range map[string]func(net.Listener) net.Listener{
		"any peer": requireProxyHeader,
		"a trusted proxy": func(l net.Listener) net.Listener {
			return proxyHeaderFrom(l, []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			relay, proxy := net.Pipe()
			defer proxy.Close()
			conn, err := listen(oneConnListener{conn: trustedConn{relay}}).Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			start := time.Now()
			if _, err := conn.Read(make([]byte, 1)); err == nil || time.Since(start) != 5*time.Second {
				t.Errorf("%s: Read = %v after %v, want an error after 5s", name, err, time.Since(start))
			}
		})
	}
}

// trustedConn is a connection from 192.0.2.1.
type trustedConn struct{ net.Conn }

func (trustedConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

// oneConnListener returns the same connection from each Accept.
type oneConnListener struct {
	net.Listener
	conn net.Conn
}

func (l oneConnListener) Accept() (net.Conn, error) { return l.conn, nil }

// bodyOf returns the body of an answer, or the error as text.
func bodyOf(answer *http.Response, err error) string {
	if err != nil {
		return fmt.Sprint("error: ", err)
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err != nil {
		return fmt.Sprint("error: ", err)
	}
	return string(b)
}

func TestConnectionsCountTowardsTheClientThatAProxyAnnounces(t *testing.T) {
	rules := &source.Rules{IPv6Bits: 64, Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	limiter := connlimit.New(8, rules.PeerNetwork) // two for each client
	l, err := listenTCP(Options{Address: "127.0.0.1:0", ProxyProtocol: true, TrustedProxies: rules.Proxies}, limiter)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	var g sync.WaitGroup
	defer g.Wait()
	g.Go(func() { _ = server.Serve(l) })
	defer server.Close()

	for _, tt := range []struct {
		client string
		want   bool
	}{
		{"203.0.113.7", true}, {"203.0.113.7", true}, {"203.0.113.7", false},
		{"203.0.113.8", true}, {"203.0.113.8", true}, {"203.0.113.8", false},
	} {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close() // all stay open
		fmt.Fprintf(conn, "PROXY TCP4 %s 203.0.113.1 4000 80\r\nGET / HTTP/1.1\r\nHost: relay\r\n\r\n", tt.client)
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if got := err == nil && answer.StatusCode == http.StatusOK; got != tt.want {
			t.Errorf("a connection for %s was served: %v, want %v", tt.client, got, tt.want)
		}
	}
}
