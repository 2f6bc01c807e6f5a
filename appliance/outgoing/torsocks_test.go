package outgoing

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
)

// useTorsocks sets the variables of torsocks, with this text in its file.
func useTorsocks(t *testing.T, conf string, variables ...string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "torsocks.conf")
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("LD_PRELOAD", "/usr/lib/torsocks/libtorsocks.so")
	t.Setenv("TORSOCKS_CONF_FILE", file)
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func TestWhereTorsocksExpectsTor(t *testing.T) {
	const conf = "#TorPort 1\nTorPort 2\n  TorPort\t3 # mine\r\ntorport 4\nTorAddress ::1"
	for _, tt := range []struct{ conf, variables, want string }{
		{"", "", "127.0.0.1:9050 true <nil>"},
		{"", "LD_PRELOAD=", " false <nil>"},
		{"", "LD_PRELOAD=/opt/libtorsocks/libother.so TORSOCKS_TOR_PORT=5", " false <nil>"},
		{"", "LD_PRELOAD=/lib/a.so:libtorsocks.so.0:b.so", "127.0.0.1:9050 true <nil>"},
		{"", "LD_PRELOAD= DYLD_INSERT_LIBRARIES=/opt/lib/torsocks/libtorsocks.dylib", "127.0.0.1:9050 true <nil>"},
		{conf, "", "[::1]:3 true <nil>"},
		{conf, "TORSOCKS_TOR_PORT=5", "[::1]:5 true <nil>"},
		{conf, "TORSOCKS_TOR_ADDRESS=10.0.0.1", "10.0.0.1:3 true <nil>"},
		{conf, "TORSOCKS_CONF_FILE=missing", "127.0.0.1:9050 true <nil>"},
		{"TorPort 0", "", `torsocks.conf is "0": want a port`},
		{"", "TORSOCKS_TOR_PORT=65536", `TORSOCKS_TOR_PORT is "65536": want a port`},
		{"", "TORSOCKS_TOR_ADDRESS=tor.example", `TORSOCKS_TOR_ADDRESS is "tor.example": want an IP address`},
	} {
		t.Run(tt.variables, func(t *testing.T) {
			useTorsocks(t, tt.conf, strings.Fields(tt.variables)...)
			if got := fmt.Sprintln(torsocks.Address()); !strings.Contains(got, tt.want) {
				t.Errorf("with the file %q: got %q, want %q", tt.conf, got, tt.want)
			}
		})
	}
}

func TestUnderTorsocksOnlyANamedProxyReplacesItsOwn(t *testing.T) {
	useTorsocks(t, "IsolatePID 1")
	isolated, err := torsocks.Proxy()
	if err != nil || isolated.User.Username() != "holdmail" {
		t.Fatalf("the proxy of an isolated process is %v, %v; want one with the login holdmail", isolated, err)
	}
	for _, tt := range []struct{ named, variables, want string }{
		{"", "ALL_PROXY=socks5://b:2", "[//127.0.0.1:9050]"},
		{"", "TORSOCKS_USERNAME=ann", "[//ann:secret@127.0.0.1:9050]"},
		{"127.0.0.1:9050", "TORSOCKS_ISOLATE_PID=1", "[//" + isolated.User.String() + "@127.0.0.1:9050]"},
		{"a:1", "TORSOCKS_USERNAME=ann", "[//a:1]"},
		{"", "TORSOCKS_TOR_PORT=x", "[]"},
	} {
		t.Run(tt.variables, func(t *testing.T) {
			useTorsocks(t, "SOCKS5Password secret", tt.variables)
			if got := fmt.Sprint(Dialer{TorProxy: tt.named, FindTor: true}.proxies("name.onion")); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestUnderTorsocksADialerWithoutARuleTakesTor(t *testing.T) {
	tor, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tor.Close()
	_, port, _ := net.SplitHostPort(tor.Addr().String())
	useTorsocks(t, "TorPort "+port)
	d := Dialer{Proxy: func(*http.Request) (*url.URL, error) { return nil, errors.New("the HTTP proxy was asked") }}
	for _, transport := range []*http.Transport{d.Transport(), d.ClientTransport(), Dialer{}.ClientTransport()} {
		asked := make(chan string, 1)
		go func() {
			if conn, err := tor.Accept(); err == nil {
				asked <- grantConnection(conn)
				conn.Close()
			}
		}()
		_, err := (&http.Client{Transport: transport}).Get("http://relay.invalid")
		if len(asked) == 0 { // Tor notes the name before it ends the call
			t.Fatalf("the call has not reached Tor: %v", err)
		}
		if got := <-asked; got != "relay.invalid" {
			t.Errorf("Tor was asked for %q, want relay.invalid", got)
		}
	}
	conn, err := d.DialContext(t.Context(), "tcp", tor.Addr().String())
	if err != nil {
		t.Fatalf("a call on this machine: %v", err)
	}
	conn.Close()
}

func TestUnderTorsocksNoOutsideNameServerIsAsked(t *testing.T) {
	useTorsocks(t, "")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	own := listener.Addr().String()
	for _, tt := range []struct {
		name     string
		resolver *net.Resolver
		server   string
		want     bool
	}{
		{"a name on the local network", nearResolver("pi.lan"), own, true},
		{"that name at an outside server", nearResolver("pi.lan"), "11.0.0.2:53", false},
		{"a neighbour", nearResolver("pi.LOCAL."), own, false},
		{"a domain", Resolver(own), own, false},
	} {
		conn, err := tt.resolver.Dial(t.Context(), "tcp", tt.server)
		if err == nil {
			conn.Close()
		}
		if (err == nil) != tt.want {
			t.Errorf("%s: %v, want a name server = %v", tt.name, err, tt.want)
		}
	}
}
