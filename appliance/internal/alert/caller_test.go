package alert

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
)

// startProxy starts a SOCKS5 proxy for one call, which it answers itself. The channel gets the name that was asked for.
func startProxy(t *testing.T) (address string, names <-chan string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	asked, done := make(chan string, 1), make(chan bool)
	t.Cleanup(func() { l.Close(); <-done })
	go func() {
		defer close(done)
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		in := bufio.NewReader(conn)
		read := func(n int) []byte { b := make([]byte, n); io.ReadFull(in, b); return b }
		read(int(read(2)[1]))
		conn.Write([]byte{5, 0})
		asked <- string(read(int(read(5)[4])))
		read(2)
		conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
		if r, err := http.ReadRequest(in); err == nil {
			io.Copy(io.Discard, r.Body)
			io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n")
		}
	}()
	return l.Addr().String(), asked
}

func TestTheProxyLooksUpTheNamesOfCallsThroughTor(t *testing.T) {
	for host, onlyTor := range map[string]bool{"push.invalid": true, "push.onion": false} {
		o := Options{AlertURL: "http://" + host + "/topic", OnlyTor: onlyTor}
		if err := Test(t.Context(), o); !errors.Is(err, errNoProxy) {
			t.Errorf("%s without a proxy: %v, want %v", host, err, errNoProxy)
		}
		var names <-chan string
		o.TorProxy, names = startProxy(t)
		if err := Test(t.Context(), o); err != nil {
			t.Fatalf("%s: %v", host, err)
		}
		if got := <-names; got != host {
			t.Errorf("the proxy was asked for %q, want %q", got, host)
		}
	}
}

func TestTheOwnNetworkIsCalledWithoutTor(t *testing.T) {
	s := newService(t)
	if err := Test(t.Context(), Options{AlertURL: s.url, OnlyTor: true}); err != nil || len(s.take()) != 1 {
		t.Errorf("Test = %v, want one post", err)
	}
}

func TestALocalNameMustHaveALocalAddress(t *testing.T) {
	for address, want := range map[string]error{"192.168.1.20:80": nil, "[::1]:80": nil, "93.184.216.34:80": errPublic} {
		if got := refusePublic("tcp", address, nil); got != want {
			t.Errorf("refusePublic(%s) = %v, want %v", address, got, want)
		}
	}
}

func TestAProxyCarriesOnlyCallsThatLeaveTheOwnNetwork(t *testing.T) {
	asked := make(chan string, 2)
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { asked <- r.Host }))
	defer proxy.Close()
	through := http.ProxyURL(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()})
	for _, address := range []string{newService(t).url, "http://push.invalid/topic"} {
		if err := Test(t.Context(), Options{AlertURL: address, Proxy: through}); err != nil {
			t.Fatalf("%s: %v", address, err)
		}
	}
	if len(asked) != 1 || <-asked != "push.invalid" {
		t.Error("want one call through the proxy, for push.invalid")
	}
}

func TestASocksProxyGetsOnlyItsOwnLogin(t *testing.T) {
	through := http.ProxyURL(&url.URL{Scheme: "socks5", Host: "proxy.invalid", User: url.UserPassword("ann", "secret")})
	for proxy, want := range map[string]string{"proxy.invalid:1080": "ann:secret", "127.0.0.1:9050": "holdmail:alerts"} {
		if got := socksLogin(Options{TorProxy: proxy, Proxy: through}, "https://push.invalid/topic", "alerts").String(); got != want {
			t.Errorf("the login for %s is %q, want %q", proxy, got, want)
		}
	}
}
