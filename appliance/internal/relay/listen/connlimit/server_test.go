package connlimit

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// server is an HTTP server with all limits of this package. Its connections are pipes, so that it
// can run in a synctest bubble.
type server struct{ *pipeListener }

// startServer serves h until the test ends.
func startServer(t testing.TB, limiter *Limiter, memory Memory, h http.HandlerFunc) server {
	t.Helper()
	pipes := newPipeListener()
	serve(t, limiter.Limit(pipes), LimitBodies(memory)(LimitStreams(StallTimeout)(LimitRequests(h))))
	return server{pipes}
}

// serve serves h on the connections of l until the test ends.
func serve(t testing.TB, l net.Listener, h http.Handler) {
	t.Helper()
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	s := &http.Server{
		Handler:     request.Begin(TrackRequests(h)),
		Protocols:   &protocols,
		HTTP2:       HTTP2Limits(),
		ConnContext: request.ConnContext,
		ConnState:   ConnState,
	}
	done := make(chan struct{})
	go func() { defer close(done); _ = s.Serve(l) }()
	t.Cleanup(func() {
		_ = s.Close()
		<-done
		time.Sleep(time.Second) // the server lingers half a second on a connection with an unread body
	})
}

// headListener limits the heads of HTTP/1 requests.
type headListener struct{ net.Listener }

func (l headListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return LimitHeads(conn), nil
}

// newLimiter returns a Limiter for max connections, all from one source. The source may be "".
func newLimiter(max int, source string) *Limiter {
	return New(max, func(net.Addr) string { return source })
}

// pipeListener accepts one end of each pipe that dial creates.
type pipeListener struct{ conns chan net.Conn }

func newPipeListener() *pipeListener { return &pipeListener{make(chan net.Conn, 10)} }

func (l *pipeListener) Accept() (net.Conn, error) {
	conn, ok := <-l.conns
	if !ok {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (l *pipeListener) Close() error   { close(l.conns); return nil }
func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// dial returns the client's end of a new connection.
func (l *pipeListener) dial(t testing.TB) client {
	t.Helper()
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	l.conns <- &socketConn{stallConn{far, StallTimeout, func() int { return 0 }}, pipeSocket{far}}
	return client{near, bufio.NewReader(near)}
}

// pipeSocket is a socket without a file descriptor.
type pipeSocket struct{ net.Conn }

func (pipeSocket) SyscallConn() (syscall.RawConn, error) { return nil, syscall.ENOTSUP }
func (pipeSocket) CloseWrite() error                     { return nil }

// client is the client's end of a connection.
type client struct {
	net.Conn
	answers *bufio.Reader
}

// get sends a request and reads the answer to its end.
func (c client) get(path string) error {
	if _, err := io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: relay\r\n\r\n"); err != nil {
		return err
	}
	answer, err := http.ReadResponse(c.answers, nil)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}

func (c client) write(t testing.TB, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
}

// readAll reads until the server closes the connection.
func (c client) readAll(t testing.TB) string {
	t.Helper()
	text, err := io.ReadAll(c.answers)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// feed writes pieces of the given size in the background, one at each tick, until the connection
// or the test ends.
func (c client) feed(t testing.TB, size, pieces int, every time.Duration) {
	t.Helper()
	inBackground(t, c, func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for range pieces {
			<-tick.C
			if _, err := c.Write(make([]byte, size)); err != nil {
				return
			}
		}
	})
}

// http2 returns an HTTP client that makes all its requests on this connection, by HTTP/2.
func (c client) http2(t testing.TB) *http.Client {
	t.Helper()
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	transport := &http.Transport{
		Protocols:   &protocols,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return c, nil },
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// inBackground runs f. When the test ends, it closes conn, which must end f, and waits for f.
func inBackground(t testing.TB, conn net.Conn, f func()) {
	done := make(chan struct{})
	go func() { defer close(done); f() }()
	t.Cleanup(func() {
		_ = conn.Close()
		<-done
	})
}

// readSlowly reads n bytes from r, one piece of the given size at each tick.
func readSlowly(r io.Reader, n, size int, every time.Duration) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for piece := make([]byte, size); n > 0; n -= size {
		<-tick.C
		if _, err := io.ReadFull(r, piece[:min(size, n)]); err != nil {
			return err
		}
	}
	return nil
}
