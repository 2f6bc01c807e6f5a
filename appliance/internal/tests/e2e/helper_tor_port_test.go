//go:build slow

package e2e

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
)

// torPort is Tor's SOCKS port in a household. It passes its connections on to a Tor outside, without the household's cable.
// So the packets of Tor itself are not counted.
type torPort struct {
	home, outside namespace
	address       string // in the household
	tor           string // outside

	listener net.Listener
	open     chan net.Conn // the connections since the start
	calls    atomic.Int32  // all connections so far
}

// start opens the port.
func (p *torPort) start(t testing.TB) {
	t.Helper()
	open := make(chan net.Conn, 1000)
	p.listener, p.open = p.home.listen(t, p.address), open
	go func(l net.Listener) {
		defer close(open)
		serveEach(l, func(conn net.Conn) { open <- conn }, p.pass)
	}(p.listener)
}

// stop closes the port and its connections, as the end of Tor does.
func (p *torPort) stop() {
	p.listener.Close()
	for conn := range p.open {
		conn.Close()
	}
}

func (p *torPort) pass(conn net.Conn) {
	p.calls.Add(1)
	if tor, err := p.outside.dial(p.tor); err == nil {
		join(conn, tor)
	}
}

// serveEach accepts connections until l is closed. It calls accepted for each, and then serve in a goroutine.
func serveEach(l net.Listener, accepted, serve func(net.Conn)) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		accepted(conn)
		go func() { defer conn.Close(); serve(conn) }()
	}
}

// join copies in both directions until one connection ends.
func join(near, far net.Conn) {
	defer far.Close()
	go func() { io.Copy(far, near); far.Close() }()
	io.Copy(near, far)
}

// torStarter starts a Tor outside, with an onion service that leads to a Unix socket. It returns its SOCKS port and the name.
type torStarter func(t testing.TB, socket string) (socks, onion string)

// startTorStandIn is a torStarter for a SOCKS5 proxy that reaches its own onion service and the servers outside.
func (o *outside) startTorStandIn(t testing.TB, socket string) (socks, onion string) {
	t.Helper()
	l, onion := o.listen(t, "127.0.0.1:0"), unservedOnion(t)
	connect := func(host, port string) (net.Conn, error) {
		if known := o.names.addresses[host+"."]; known != nil && net.ParseIP(host) == nil {
			host = known[0].String()
		}
		switch {
		case host == onion:
			return dialOnionSocket(socket)
		case net.ParseIP(host) == nil:
			return nil, &net.DNSError{Name: host, IsNotFound: true}
		}
		return o.dial(net.JoinHostPort(host, port))
	}
	go serveEach(l, func(net.Conn) {}, func(conn net.Conn) {
		far, err := connect(acceptSOCKS(conn))
		if err != nil {
			conn.Write([]byte{5, 4, 0, 1, 0, 0, 0, 0, 0, 0}) // host unreachable
			return
		}
		conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
		join(conn, far)
	})
	return l.Addr().String(), onion
}

// dialOnionSocket connects to a relay as Tor does.
func dialOnionSocket(socket string) (net.Conn, error) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return nil, err
	}
	_, err = io.WriteString(conn, "PROXY TCP6 fc00:dead:beef:4dad::0:1 ::1 65535 42\r\n")
	return conn, err
}
