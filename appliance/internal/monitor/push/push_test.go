package push

import (
	"bufio"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/outgoing"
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

// call calls a URL, and closes the answer.
func call(c *http.Client, address string) error {
	res, err := c.Get(address)
	if err != nil {
		return err
	}
	return res.Body.Close()
}

func newClient(r Rule) *http.Client { return r.Client("alerts", slog.New(slog.DiscardHandler)) }

func startServer(t *testing.T) (address string) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestTheProxyLooksUpTheNamesOfCallsThroughTor(t *testing.T) {
	for host, onlyTor := range map[string]bool{"push.invalid": true, "push.onion": false} {
		r, address := Rule{OnlyTor: onlyTor}, "http://"+host+"/topic"
		var log strings.Builder
		forbidden := r.Client("alerts", slog.New(slog.NewTextHandler(&log, nil)))
		for range 2 {
			if err := call(forbidden, address); !errors.Is(err, outgoing.ErrNoProxy) {
				t.Errorf("%s without a proxy: %v, want %v", host, err, outgoing.ErrNoProxy)
			}
		}
		if strings.Count(log.String(), "alerts are not sent") != 1 {
			t.Errorf("%s: the log is %q, want one warning", host, &log)
		}
		var names <-chan string
		r.TorProxy, names = startProxy(t)
		if err := call(newClient(r), address); err != nil {
			t.Fatalf("%s: %v", host, err)
		}
		if got := <-names; got != host {
			t.Errorf("the proxy was asked for %q, want %q", got, host)
		}
	}
}

func TestOnlyTheOperatorMayChooseTheLocalNetwork(t *testing.T) {
	near, r := startServer(t), Rule{OnlyTor: true}
	if err := call(newClient(r), near); err != nil {
		t.Errorf("the operator's call without Tor: %v", err)
	}
	var names <-chan string
	r.TorProxy, names = startProxy(t)
	clients := r.ForClients(http.DefaultClient, "notifications", slog.New(slog.DiscardHandler))
	if err := call(clients, near); !errors.Is(err, errLocal) {
		t.Errorf("a client's call: %v, want %v", err, errLocal)
	}
	if err := call(clients, "http://push.invalid/topic"); err != nil || <-names != "push.invalid" {
		t.Errorf("a client's call through Tor: %v", err)
	}
}

func TestAProxyCarriesOnlyCallsThatLeaveTheLocalNetwork(t *testing.T) {
	asked := make(chan string, 2)
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { asked <- r.Host }))
	defer proxy.Close()
	through := http.ProxyURL(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()})
	for _, address := range []string{startServer(t), "http://push.invalid/topic"} {
		if err := call(newClient(Rule{Proxy: through}), address); err != nil {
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
		if got := (Rule{TorProxy: proxy, Proxy: through}).socksLogin(httptest.NewRequest(http.MethodGet, "https://push.invalid/topic", nil), "alerts").String(); got != want {
			t.Errorf("the login for %s is %q, want %q", proxy, got, want)
		}
	}
}
