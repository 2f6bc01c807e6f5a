package alert

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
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
