package listen

import (
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/pires/go-proxyproto"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
)

// proxyHeaderTimeout is how long a proxy may take to send its header. The library limits its
// size to 4 KiB.
const proxyHeaderTimeout = 5 * time.Second

// requireProxyHeader requires a PROXY header, version 1 or 2, on each connection that inner
// accepts. A connection without one fails at its first read. RemoteAddr waits for the header,
// so it must not be called in an accept loop.
func requireProxyHeader(inner net.Listener) net.Listener {
	return proxyListener{&proxyproto.Listener{
		Listener:          inner,
		ReadHeaderTimeout: proxyHeaderTimeout,
		ConnPolicy: func(proxyproto.ConnPolicyOptions) (proxyproto.Policy, error) {
			return proxyproto.REQUIRE, nil
		},
	}}
}

// proxyHeaderFrom requires a PROXY header from the proxies, and refuses one from every other
// peer.
func proxyHeaderFrom(inner net.Listener, proxies []netip.Prefix) net.Listener {
	return proxyListener{&proxyproto.Listener{
		Listener:          inner,
		ReadHeaderTimeout: proxyHeaderTimeout,
		ConnPolicy: func(conn proxyproto.ConnPolicyOptions) (proxyproto.Policy, error) {
			if source.Within(proxies, conn.Upstream.String()) {
				return proxyproto.REQUIRE, nil
			}
			return proxyproto.REJECT, nil
		},
	}}
}

// countClients counts each connection of inner towards the client that its PROXY header announces,
// instead of the proxy. The header of Tor names a circuit. clientOf returns the client's name, or ""
// for one that shares its address, and reports false if the connection must be refused. That fails at
// its first read, and so does one above its client's share.
func countClients(inner net.Listener, clientOf func(net.Addr) (name string, ok bool)) net.Listener {
	return countingListener{inner, clientOf}
}

type countingListener struct {
	net.Listener
	clientOf func(net.Addr) (string, bool)
}

// Accept waits for the next connection, not for its header.
func (l countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	proxied := conn.(proxyConn)
	return countedConn{proxied, sync.OnceValue(func() bool {
		name, ok := l.clientOf(proxied.RemoteAddr()) // waits for the header
		return ok && connlimit.ConnOf(proxied).CountTo(name)
	})}, nil
}

type countedConn struct {
	proxyConn
	admitted func() bool
}

// Read returns io.EOF if the connection is refused.
func (c countedConn) Read(p []byte) (int, error) {
	if !c.admitted() {
		return 0, io.EOF
	}
	return c.proxyConn.Read(p)
}

// proxyListener accepts connections of the library that also have CloseWrite.
type proxyListener struct{ net.Listener }

// Accept waits for the next connection, not for its header.
func (l proxyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return proxyConn{conn.(*proxyproto.Conn)}, nil
}

type proxyConn struct{ *proxyproto.Conn }

// CloseWrite closes the writing side. The server does so first after a refusal, so that the
// client can read the refusal before the connection is reset.
func (c proxyConn) CloseWrite() error {
	if half, ok := c.Raw().(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
