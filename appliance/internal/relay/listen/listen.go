// Package listen opens the relay's listeners: the TCP port, a Unix socket and the listener
// for Tor. It also reads PROXY headers.
//
// It does not know what a request is.
package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/network/unixsocket"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
	"github.com/holdmail/holdmail/systemd"
)

// Options say where the relay listens.
type Options struct {
	Address string      // host and port of the TCP listener
	TLS     *tls.Config // of the TCP listener; nil for plain HTTP

	// ProxyProtocol requires a PROXY header from the trusted proxies on the TCP listener,
	// and refuses one from every other peer.
	ProxyProtocol  bool
	TrustedProxies []netip.Prefix

	Unix  Unix
	Onion Onion

	Sockets *systemd.Sockets // keeps the TCP listeners over a restart; may be nil
}

// Unix are the options of the Unix socket.
type Unix struct {
	Path   string // "" for no socket
	Mode   fs.FileMode
	Source string // where the client's address stands: "none", "headers" or "proxy-protocol"
}

// Onion are the options of the listener for Tor.
type Onion struct {
	Address  string      // absolute path of a Unix socket, or host and port; "" for no listener
	Mode     fs.FileMode // of the socket
	Group    string      // of the socket; "" keeps the relay's own
	Circuits bool        // Tor sends a PROXY header that names the circuit
}

// Listener is an open listener, and how its clients are told apart.
type Listener struct {
	net.Listener
	Source source.Listener
}

// Listeners are all open listeners. The first is the TCP listener.
type Listeners []Listener

// Open opens the listeners that o names. If one fails, it closes the others and returns the
// error. All connections count towards limiter.
func Open(o Options, limiter *connlimit.Limiter) (open Listeners, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, open.Close())
			open = nil
		}
	}()
	tcp, err := listenTCP(o, limiter)
	if err != nil {
		return open, err
	}
	open = append(open, tcp)
	if o.Unix.Path != "" {
		unix, err := listenUnix(o.Unix, limiter)
		if err != nil {
			return open, err
		}
		open = append(open, unix)
	}
	if o.Onion.Address != "" {
		tor, err := listenOnion(o, limiter)
		if err != nil {
			return open, err
		}
		open = append(open, tor)
	}
	return open, nil
}

// StopAccepting accepts no new connections from then on. It waits until the TLS handshakes in progress
// have ended, or until ctx ends. Without it, Close ends the handshakes.
func (all Listeners) StopAccepting(ctx context.Context) {
	for _, l := range all {
		if secure, ok := l.Listener.(*secureListener); ok {
			secure.finishHandshakes(ctx)
		} else {
			_ = l.Listener.Close() // there is no better way to end it
		}
	}
}

// Close closes all listeners that are still open.
func (all Listeners) Close() error {
	var errs []error
	for _, l := range all {
		if err := l.Listener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func listenTCP(o Options, limiter *connlimit.Limiter) (Listener, error) {
	l, err := listenPort(o.Address, o.Sockets)
	if err != nil {
		return Listener{}, fmt.Errorf("listening on %s: %w", o.Address, cause(err))
	}
	l = limiter.Limit(l)
	clients := source.Listener{Name: "tcp"}
	if o.ProxyProtocol {
		l, clients.Trust = countClients(proxyHeaderFrom(l, o.TrustedProxies), limiter.Announced), source.TrustNobody
	}
	if o.TLS != nil {
		return Listener{listenSecure(l, o.TLS), clients}, nil
	}
	return Listener{plainListener{l}, clients}, nil
}

// listenPort listens on a TCP address.
func listenPort(address string, sockets *systemd.Sockets) (net.Listener, error) {
	l, err := sockets.Listen(address, func() (net.Listener, error) {
		return connlimit.Listen(context.Background(), address)
	})
	if err != nil {
		return nil, err
	}
	return connlimit.EndStalled(l, connlimit.StallTimeout), nil
}

// listenUnix opens the Unix socket. Its permissions decide who can connect, so every peer is
// trusted to name its client in the way that o.Source says.
func listenUnix(o Unix, limiter *connlimit.Limiter) (Listener, error) {
	l, err := unixsocket.Listen(o.Path, o.Mode, "")
	if err != nil {
		return Listener{}, fmt.Errorf("listening on %s: %w", o.Path, err)
	}
	l = limiter.Limit(connlimit.EndStalled(l, connlimit.StallTimeout))
	clients := source.Listener{Name: "unix"}
	switch o.Source {
	case "headers":
		clients.Trust = source.TrustAll
	case "proxy-protocol":
		l, clients.Trust = countClients(requireProxyHeader(l), limiter.Announced), source.TrustNobody
	}
	return Listener{plainListener{l}, clients}, nil
}

// listenOnion opens the listener that Tor connects to. It speaks plain HTTP, because Tor
// encrypts the way to it. Its connections get half of the limit.
func listenOnion(o Options, limiter *connlimit.Limiter) (Listener, error) {
	l, err := o.Onion.listen(o.Sockets)
	if err != nil {
		return Listener{}, fmt.Errorf("listening for Tor on %s: %w", o.Onion.Address, cause(err))
	}
	clients := source.Listener{Name: "onion", Trust: source.TrustNobody, Onion: true}
	l = limiter.Limit(l, limiter.ListenerShare(clients.Name))
	if o.Onion.Circuits {
		l = countClients(requireProxyHeader(l), source.Circuit)
	}
	return Listener{plainListener{l}, clients}, nil
}

func (o Onion) listen(sockets *systemd.Sockets) (net.Listener, error) {
	if !filepath.IsAbs(o.Address) {
		return listenPort(o.Address, sockets)
	}
	l, err := unixsocket.Listen(o.Address, o.Mode, o.Group)
	if err != nil {
		return nil, err
	}
	return connlimit.EndStalled(l, connlimit.StallTimeout), nil
}

// maxHTTP01 is how many connections the port for ACME challenges accepts at the same time.
const maxHTTP01 = 64

// ListenHTTP01 opens the port on which an ACME server checks HTTP-01 challenges.
func ListenHTTP01(address string) (net.Listener, error) {
	l, err := listenPort(address, nil)
	if err != nil {
		return nil, fmt.Errorf("listening on %s: %w", address, cause(err))
	}
	return plainListener{connlimit.New(maxHTTP01, func(net.Addr) string { return "" }).Limit(l)}, nil
}

// cause removes the operation and the address from an error of package net, because the
// caller names them.
func cause(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}
