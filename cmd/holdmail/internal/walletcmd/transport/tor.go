package transport

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/onion"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

const (
	defaultTor = "127.0.0.1:9050"
	// onionTimeout is how long a call to an onion service may stand still, while Tor builds its circuits.
	onionTimeout = 2 * time.Minute
)

const errOnionName forbidden = "the onion name is mistyped: want 56 characters and .onion, with the right checksum"

// ErrNoTor means that an onion address was to be called, and Tor's SOCKS port is closed.
var ErrNoTor = errors.New("an onion address needs Tor")

// Apart returns a network in which no client shares a Tor circuit with another. A relay then cannot link an
// anonymous message to a fetch from the same machine.
func (n Network) Apart() Network {
	n.apart = true
	return n
}

// through sends all calls of relay through a SOCKS5 proxy. They fail with closed if the proxy accepts no connection.
// Tor isolates circuits by SOCKS credentials, so a network that is apart uses a random password.
func (n Network) through(relay *client.Client, socks string, closed error) error {
	if err := relay.Through(socks); err != nil {
		return err
	}
	transport := relay.HTTP.Transport.(*http.Transport)
	if n.apart {
		transport.Proxy = http.ProxyURL(&url.URL{Scheme: "socks5h", Host: socks, User: url.UserPassword("holdmail", rand.Text())})
	}
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, proxy string) (net.Conn, error) {
		conn, err := dial(ctx, network, proxy)
		if err != nil && ctx.Err() == nil {
			err = plainError{closed}
		}
		return conn, err
	}
	relay.HTTP.Transport = plainErrors{transport, onion.Is(cli.HostOf(relay.URL()))}
	return nil
}

func (n Network) throughTor(relay *client.Client, address string) error {
	if !onion.ValidHost(cli.HostOf(address)) {
		return errOnionName
	}
	socks := cmp.Or(n.socks, n.settings.TorProxy)
	proxy := proxyFor(address)
	if socks == "" && proxy != nil && strings.HasPrefix(proxy.Scheme, "socks5") {
		socks = proxy.Host
	}
	socks = cmp.Or(socks, defaultTor)
	relay.IdleTimeout = onionTimeout
	return n.through(relay, socks, fmt.Errorf("%w, and nothing listens at %s: install and start Tor, or name its SOCKS port with --socks", ErrNoTor, socks))
}

// IsOwnOnion reports whether an address has the onion name in the settings of this machine's relay.
func (n Network) IsOwnOnion(address string) bool {
	return n.settings.OnionName != "" && strings.EqualFold(cli.HostOf(address), n.settings.OnionName)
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

func (e plainError) Unwrap() error { return e.error }

// plainErrors removes what a transport adds to a plainError, and puts Tor's replies into words.
type plainErrors struct {
	*http.Transport
	toOnion bool
}

// RoundTrip implements http.RoundTripper.
func (p plainErrors) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := p.Transport.RoundTrip(r)
	if plain, ok := errors.AsType[plainError](err); ok {
		err = plain
	} else if reason, ok := egress.ExplainSOCKS(err); ok && r.Context().Err() == nil {
		if !p.toOnion {
			reason = "the SOCKS proxy gets no connection to it"
		}
		err = errors.New(strings.Replace(reason, "the onion service cannot be reached", "Tor does not find the service", 1))
	}
	return res, err
}
