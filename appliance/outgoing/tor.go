package outgoing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"

	"golang.org/x/net/proxy"
)

// dialTor connects through the proxy. The proxy resolves the name, so this machine sends no DNS query for it.
func (d Dialer) dialTor(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, TorTimeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(address)
	conn, at, err := d.connectToProxy(ctx, host)
	if err != nil {
		return nil, err
	}
	if err := handshake(ctx, conn, &url.URL{Host: at.Host, User: cmp.Or(d.Login, at.User)}, address); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// handshake asks the proxy at the other end of conn for a connection to address. That connection outlives ctx.
func handshake(ctx context.Context, conn net.Conn, at *url.URL, address string) error {
	var login *proxy.Auth
	if user := at.User; user != nil {
		password, _ := user.Password()
		login = &proxy.Auth{User: user.Username(), Password: password}
	}
	open := &proxyConn{Conn: conn}
	socks, _ := proxy.SOCKS5("tcp", at.Host, login, open) // never fails
	_, err := socks.(proxy.ContextDialer).DialContext(ctx, "tcp", address)
	if !open.answered && (errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)) {
		return &net.OpError{Op: "proxyconnect", Net: "tcp", Err: fmt.Errorf("%s does not answer: %w", at.Host, context.DeadlineExceeded)}
	}
	return err
}

// proxyConn is an open connection to the proxy, in the form that the SOCKS library takes.
type proxyConn struct {
	net.Conn
	answered bool // the proxy has sent at least one byte
}

// Dial implements proxy.Dialer.
func (c *proxyConn) Dial(_, _ string) (net.Conn, error) { return c, nil }

// DialContext implements proxy.ContextDialer. Without it, the library calls Dial in a goroutine that closes the connection
// if the context has ended by then, even after a handshake that has succeeded.
func (c *proxyConn) DialContext(context.Context, string, string) (net.Conn, error) { return c, nil }

// Read implements net.Conn.
func (c *proxyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.answered = c.answered || n > 0
	return n, err
}
