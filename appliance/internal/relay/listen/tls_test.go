package listen

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
)

// serveSecure serves HTTPS, at most for the given number of connections, and returns the address and
// the configuration of its clients.
func serveSecure(t *testing.T, connections int) (address string, client *tls.Config) {
	t.Helper()
	l, client := openSecure(t, connections)
	return l.Addr().String(), client
}

func openSecure(t *testing.T, connections int) (l Listener, client *tls.Config) {
	t.Helper()
	certificates := httptest.NewUnstartedServer(nil) // has a certificate for example.com
	certificates.StartTLS()
	t.Cleanup(certificates.Close)
	limiter := connlimit.New(connections, func(net.Addr) string { return "" })
	l, err := listenTCP(Options{Address: "127.0.0.1:0", TLS: &tls.Config{
		Certificates: certificates.TLS.Certificates, NextProtos: []string{"h2", "http/1.1"},
	}}, limiter)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.TLS == nil {
				t.Error("the request has no TLS state")
			}
			_, _ = io.WriteString(w, r.Proto)
		}),
		ConnState: connlimit.ConnState,
	}
	served := make(chan struct{})
	go func() { defer close(served); _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close(); <-served })
	client = certificates.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	client.ServerName = "example.com"
	return l, client
}

func TestFewConnectionsUseHTTP2AndTheOthersHTTP1(t *testing.T) {
	address, config := serveSecure(t, 64)
	for _, want := range []string{"HTTP/2.0", "HTTP/2.0", "HTTP/1.1", "HTTP/1.1"} {
		transport := &http.Transport{TLSClientConfig: config.Clone(), ForceAttemptHTTP2: true}
		defer transport.CloseIdleConnections() // all stay open
		if got := bodyOf((&http.Client{Transport: transport}).Get("https://" + address)); got != want {
			t.Errorf("answered by %s, want %s", got, want)
		}
	}
}

func TestHeadersOverTLSAreCounted(t *testing.T) {
	address, config := serveSecure(t, 16)
	conn, err := tls.Dial("tcp", address, config)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: example.com\r\n"+strings.Repeat("a: b\r\n", 200)); err != nil {
		t.Fatal(err)
	}
	answer := make([]byte, len("HTTP/1.1 431"))
	if _, err := io.ReadFull(conn, answer); err != nil || string(answer) != "HTTP/1.1 431" {
		t.Errorf("answer %q, %v; want status 431 before the request is complete", answer, err)
	}
}

func TestAHandshakeInProgressCanFinish(t *testing.T) {
	l, config := openSecure(t, 64)
	address := l.Addr().String()
	early, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer early.Close()
	later, err := tls.Dial("tcp", address, config) // so the earlier one has been accepted
	if err != nil {
		t.Fatal(err)
	}
	defer later.Close()

	var g sync.WaitGroup
	defer g.Wait()
	g.Go(func() { Listeners{l}.StopAccepting(t.Context()) })
	for refused := false; !refused; {
		conn, err := net.Dial("tcp", address)
		if refused = err != nil; !refused {
			conn.Close()
		}
	}
	conn := tls.Client(early, config)
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: example.com\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if got := bodyOf(http.ReadResponse(bufio.NewReader(conn), nil)); got != "HTTP/1.1" {
		t.Errorf("answer %q, want one to the connection that was accepted", got)
	}
}

func TestCloseEndsHandshakes(t *testing.T) {
	limiter := connlimit.New(8, func(net.Addr) string { return "" })
	l, err := listenTCP(Options{Address: "127.0.0.1:0", TLS: &tls.Config{}}, limiter)
	if err != nil {
		t.Fatal(err)
	}
	accepted := make(chan error, 1)
	go func() { _, err := l.Accept(); accepted <- err }()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if err := <-accepted; err == nil {
		t.Error("Accept succeeded after Close")
	}
	if n, err := conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("Read = %d bytes, want that the connection is closed", n)
	}
}
