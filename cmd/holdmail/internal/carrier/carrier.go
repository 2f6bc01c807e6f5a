// Package carrier finds the way from this machine to a relay, and carries envelopes there: on the machine itself,
// directly, through Tor, or through the sender's relay.
//
// It neither packs nor opens an envelope.
package carrier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/onion"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
)

const (
	defaultTor = "127.0.0.1:9050"
	// askTimeout is how long the relay of this machine may take to say its name.
	askTimeout = 10 * time.Second
	// onionTimeout is how long a call to an onion service may stand still, while Tor builds its circuits.
	onionTimeout = 2 * time.Minute
)

// ErrNoTor means that an onion address was to be called, and Tor's SOCKS port is closed.
var ErrNoTor = errors.New("an onion address needs Tor")

// Network says how this machine reaches relays.
type Network struct {
	socks    string        // for all relays outside the user's network; may be ""
	settings config.Config // as installed.Outward returns them
	hasRelay bool
}

// NewNetwork returns the network of this machine. socks is the proxy that the user has chosen, or "".
func NewNetwork(socks string) Network {
	settings, found := installed.Outward()
	return Network{socks, settings, found}
}

// Relay returns a client for a relay that the user has chosen. If that is the relay of this machine under a public
// name, the client calls it here.
func (n Network) Relay(ctx context.Context, address string) (*client.Client, error) {
	if !cli.IsThisMachine(cli.HostOf(address)) {
		if relay := n.here(ctx, address); relay != nil {
			return relay, nil
		}
	}
	return n.remote(address)
}

// here returns a client for the relay of this machine if that answers and has this address, and otherwise nil.
func (n Network) here(ctx context.Context, address string) *client.Client {
	if !n.hasRelay {
		return nil
	}
	local, err := installed.Listening()
	if err != nil {
		return nil
	}
	relay, err := installed.Client(local)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	name, err := relay.Endpoint(ctx)
	if err != nil {
		return nil
	}
	relay.Audience = cmp.Or(name, policy.Here)
	for _, own := range []string{name, strings.TrimSuffix(name, local.BasePath), "http://" + n.settings.OnionName + local.BasePath, local.LocalURL(), local.LocalURL() + local.BasePath} {
		if SameRelay(address, own) {
			return relay
		}
	}
	return nil
}

// remote returns a client that calls a relay at its address.
func (n Network) remote(address string) (*client.Client, error) {
	relay, err := client.New(address)
	switch host := cli.HostOf(address); {
	case err != nil:
		return nil, err
	case onion.Is(host):
		return relay, n.throughTor(relay, address)
	case n.socks != "" && !cli.IsNear(host):
		return relay, relay.Through(n.socks)
	}
	return relay, nil
}

func (n Network) throughTor(relay *client.Client, address string) error {
	if !onion.ValidHost(cli.HostOf(address)) {
		return errors.New("the onion name is mistyped: want 56 characters and .onion, with the right checksum")
	}
	socks := cmp.Or(n.socks, n.settings.TorProxy)
	if proxy := proxyFor(address); socks == "" && proxy != nil && strings.HasPrefix(proxy.Scheme, "socks5") {
		socks = proxy.Host
	}
	socks = cmp.Or(socks, defaultTor)
	if err := relay.Through(socks); err != nil {
		return err
	}
	transport := relay.HTTP.Transport.(*http.Transport)
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, proxy string) (net.Conn, error) {
		conn, err := dial(ctx, network, proxy)
		if err != nil && ctx.Err() == nil {
			err = plainError{fmt.Errorf("%w, and nothing listens at %s: install and start Tor, or name its SOCKS port with --socks", ErrNoTor, socks)}
		}
		return conn, err
	}
	relay.HTTP.Transport, relay.IdleTimeout = plainErrors{transport}, onionTimeout
	return nil
}

// proxyFor returns the proxy that the environment sets for a URL, or nil.
func proxyFor(address string) *url.URL {
	u, err := url.Parse(address)
	if err != nil {
		return nil
	}
	proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: u})
	return proxy
}

// plainError is an error of a dialer that needs no further words.
type plainError struct{ error }

// Unwrap returns the underlying error.
func (e plainError) Unwrap() error { return e.error }

// plainErrors removes what a transport adds to a plainError.
type plainErrors struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (p plainErrors) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := p.Transport.RoundTrip(r)
	if plain, ok := errors.AsType[plainError](err); ok {
		err = plain
	}
	return res, err
}

// SameRelay reports whether two URLs are those of one relay, with or without /didcomm.
func SameRelay(a, b string) bool {
	bare := func(address string) (egress.Endpoint, error) {
		e, err := egress.ParseEndpoint(address)
		if e.Host == "localhost" {
			e.Host = "127.0.0.1"
		}
		e.Path = strings.TrimSuffix(e.Path, usualPath)
		return e, err
	}
	x, errX := bare(a)
	y, errY := bare(b)
	return errX == nil && errY == nil && x == y
}
