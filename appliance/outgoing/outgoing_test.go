package outgoing

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestWhichHostsNeedTor(t *testing.T) {
	rules := []Rule{{TorProxy: "tor:9050"}, {OnlyTor: true}, {Always: true}}
	for host, want := range map[string][3]bool{
		"name.onion":       {true, true, true},
		"NAME.Onion.":      {true, true, true},
		"relay.example":    {false, true, true},
		"lan.example":      {false, true, true},
		"93.184.216.34":    {false, true, true},
		"2606:4700::1":     {false, true, true},
		"64:ff9b::808:808": {false, true, true},
		"192.168.1.5":      {false, false, true},
		"fd00::1":          {false, false, true},
		"localhost":        {false, false, true},
		"PI.lan.":          {false, false, true},
		"pi":               {false, false, true},
	} {
		for i, r := range rules {
			if got := r.NeedsTor(host); got != want[i] {
				t.Errorf("%+v: %s needs Tor = %v", r, host, got)
			}
		}
	}
}

func TestALocalNameMustHaveALocalAddress(t *testing.T) {
	d := Dialer{OnlyTor: true}
	for address, want := range map[string]error{
		"192.168.1.20:80": nil, "[::1]:80": nil, "100.100.1.1:80": nil,
		"93.184.216.34:80": errPublic, "[2002:5db8:d822::1]:80": errPublic, "[2001:0:4136:e378::1]:80": errPublic,
	} {
		if got := d.control(t.Context(), "tcp", address, nil); got != want {
			t.Errorf("%s: %v, want %v", address, got, want)
		}
	}
}

// environment returns a Proxy for the variables of plain HTTP and of HTTPS.
func environment(plain, secure string) func(*http.Request) (*url.URL, error) {
	return func(r *http.Request) (*url.URL, error) {
		if named := map[string]string{"http": plain, "https": secure}[r.URL.Scheme]; named != "" {
			return url.Parse(named)
		}
		return nil, nil
	}
}

func TestWhereTorIsLookedFor(t *testing.T) {
	const usual = "[//127.0.0.1:9050 //127.0.0.1:9150]"
	for _, tt := range []struct{ named, plain, secure, all, want string }{
		{want: usual},
		{named: "a:1", plain: "socks5://b:2", all: "socks5://c:3", want: "[//a:1]"},
		{plain: "socks5://b:2", secure: "socks5://c:3", want: "[//b:2]"},
		{plain: "http://b:2", secure: "socks5h://ann:secret@c", all: "socks5://d:4", want: "[//ann:secret@c:1080]"},
		{all: "socks://d:4", want: "[//d:4]"},
		{plain: "http://b:2", secure: "http://c:3", all: "http://d:4", want: usual},
	} {
		t.Setenv("all_proxy", "") // first, because Windows takes both for one variable
		t.Setenv("ALL_PROXY", tt.all)
		d := Dialer{TorProxy: tt.named, FindTor: true, Proxy: environment(tt.plain, tt.secure)}
		if got := fmt.Sprint(d.proxies("name.onion")); got != tt.want {
			t.Errorf("%+v: %s", tt, got)
		}
	}
	if got := (Dialer{OnlyTor: true, Proxy: environment("socks5://b:2", "")}).proxies("name.onion"); got != nil {
		t.Errorf("without FindTor: %v", got)
	}
}

func TestNothingReplacesTor(t *testing.T) {
	closed := porttest.Closed(t)
	lookups := 0
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		lookups++
		return nil, errors.New("no name server")
	}}
	d := Dialer{OnlyTor: true, Proxy: func(*http.Request) (*url.URL, error) { return nil, errors.New("the HTTP proxy was asked") }}
	for proxy, want := range map[string]string{"": ErrNoProxy.Error(), closed: "proxyconnect tcp: nothing listens at " + closed} {
		d.TorProxy = proxy
		for _, transport := range []*http.Transport{d.Transport(), d.ClientTransport()} {
			_, err := (&http.Client{Transport: transport}).Get("https://relay.invalid")
			if err == nil || !strings.HasSuffix(err.Error(), want) || lookups > 0 {
				t.Errorf("with the proxy %q: %v after %d lookups; want %q after none", proxy, err, lookups, want)
			}
		}
	}
	if proxy, err := d.proxyFor(httptest.NewRequest(http.MethodGet, "http://192.168.1.5", nil)); proxy != nil || err != nil {
		t.Errorf("a call on the local network may leave it by the proxy %v: %v", proxy, err)
	}
}

func TestAProxyCannotBypassAllow(t *testing.T) {
	refused := errors.New("refused")
	d := Dialer{Proxy: environment("http://127.0.0.1:1", ""), Allow: func(_ context.Context, at netip.AddrPort) error {
		if at.Port() == 2 {
			return refused
		}
		return nil
	}}
	if _, err := (&http.Client{Transport: d.ClientTransport()}).Get("http://127.0.0.1:2"); !errors.Is(err, refused) {
		t.Errorf("%v, want the error of Allow", err)
	}
}

func TestAConnectionThroughTorHasItsOwnLimit(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	asked := make(chan string, 1)
	go func() {
		defer close(asked)
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		asked <- grantConnection(conn)
	}()
	// No direct connection could meet this limit.
	conn, err := Dialer{TorProxy: l.Addr().String(), OnlyTor: true, Timeout: 1}.DialContext(t.Context(), "tcp", "relay.invalid:443")
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if name := <-asked; name != "relay.invalid" {
		t.Errorf("Tor was asked for %q", name)
	}
}
