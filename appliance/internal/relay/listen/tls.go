package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
)

// secureListener accepts TLS connections after their handshake. The protocol that a handshake
// negotiates decides which limits apply: those for the heads of HTTP/1 need the plain text.
type secureListener struct {
	net.Listener
	config *tls.Config

	running  sync.WaitGroup
	accepted chan accepted
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
}

// accepted is the result of an Accept.
type accepted struct {
	conn net.Conn
	err  error
}

// listenSecure returns a listener for HTTPS on the connections of inner.
func listenSecure(inner net.Listener, config *tls.Config) net.Listener {
	l := &secureListener{Listener: inner, config: limitHTTP2(config), accepted: make(chan accepted)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.running.Go(l.acceptAll)
	return l
}

// Accept waits for the next connection whose handshake has ended.
func (l *secureListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close also ends the handshakes that are in progress.
func (l *secureListener) Close() error {
	l.cancel()
	err := l.Listener.Close()
	l.running.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil // by finishHandshakes
	}
	return err
}

// finishHandshakes accepts no new connections, and waits until those that it has accepted are secure,
// or until ctx ends.
func (l *secureListener) finishHandshakes(ctx context.Context) {
	_ = l.Listener.Close() // as Close, which reports other errors
	finished := make(chan struct{})
	go func() { defer close(finished); l.running.Wait() }()
	select {
	case <-finished:
	case <-ctx.Done():
	}
}

// acceptAll begins a handshake on each connection, until Close or finishHandshakes.
func (l *secureListener) acceptAll() {
	for {
		conn, err := l.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			l.deliver(accepted{err: err})
			continue
		}
		l.running.Go(func() { l.deliver(accepted{conn: l.handshake(conn)}) })
	}
}

// deliver hands a to Accept.
func (l *secureListener) deliver(a accepted) {
	select {
	case l.accepted <- a:
	case <-l.ctx.Done():
		if a.conn != nil {
			_ = a.conn.Close()
		}
	}
}

// handshake returns what the server reads from. It also returns a connection whose handshake has
// failed: the server calls the handshake again, gets the same error and reports it.
func (l *secureListener) handshake(conn net.Conn) net.Conn {
	secure := tls.Server(conn, l.config)
	ctx, cancel := context.WithTimeout(l.ctx, connlimit.StallTimeout)
	defer cancel()
	if counted, ok := conn.(countedConn); ok && !counted.admitted() {
		return conn // fails at its first read
	}
	end, err := connlimit.ConnOf(conn).BeginHandshake(ctx)
	if err != nil {
		_ = conn.Close()
		return conn
	}
	defer end()
	if secure.HandshakeContext(ctx) != nil {
		return secure
	}
	switch secure.ConnectionState().NegotiatedProtocol {
	case "", "http/1.1":
		return connlimit.LimitHeads(secure)
	}
	return secure
}

// limitHTTP2 returns a configuration that offers HTTP/2 only to connections that may use it.
func limitHTTP2(config *tls.Config) *tls.Config {
	all, http1 := config.Clone(), config.Clone()
	http1.NextProtos = slices.DeleteFunc(slices.Clone(config.NextProtos), isHTTP2)
	all.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.ContainsFunc(hello.SupportedProtos, isHTTP2) || connlimit.ConnOf(hello.Conn).AllowHTTP2() {
			return nil, nil // all
		}
		if len(hello.SupportedProtos) == 1 {
			return nil, errors.New("too many connections use HTTP/2") // before the costly part of the handshake
		}
		return http1, nil
	}
	return all
}

func isHTTP2(protocol string) bool { return protocol == "h2" }

// plainListener accepts connections without TLS.
type plainListener struct{ net.Listener }

// Accept waits for the next connection.
func (l plainListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return connlimit.LimitHeads(conn), nil
}
