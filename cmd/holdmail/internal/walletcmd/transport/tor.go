package transport

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/onion"
	"github.com/holdmail/holdmail/appliance/outgoing"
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

// remote returns a client that calls a relay at its address. allow may be nil, and is as in an outgoing.Dialer.
func (n Network) remote(address string, allow func(context.Context, netip.AddrPort) error) (*client.Client, error) {
	host := cli.HostOf(address)
	d := outgoing.Dialer{Rule: n.ruleFor(address), Allow: allow, Timeout: dialTimeout}
	if n.apart { // Tor isolates circuits by SOCKS credentials
		d.Login = url.UserPassword("holdmail", rand.Text())
	}
	relay, err := client.NewWith(address, d)
	if err != nil {
		return nil, err
	}
	words := plainErrors{Client: &http.Client{Transport: relay.HTTP.Transport}, toOnion: onion.Is(host)}
	switch {
	case words.toOnion && !onion.ValidHost(host):
		return nil, errOnionName
	case words.toOnion:
		relay.IdleTimeout = onionTimeout
		words.closed = fmt.Errorf("%w, and nothing listens at %s: install and start Tor, or name its SOCKS port with --socks", ErrNoTor, d.TorProxy)
	case d.Always:
		words.closed = fmt.Errorf("no SOCKS proxy listens at %s", n.socks)
	}
	relay.HTTP.Transport = words
	return relay, nil
}

// ruleFor returns the rule for the calls to a relay.
func (n Network) ruleFor(address string) outgoing.Rule {
	if !onion.Is(cli.HostOf(address)) {
		if n.socks == "" || IsDirect(address) {
			return outgoing.Rule{}
		}
		return outgoing.Rule{TorProxy: n.socks, Always: true}
	}
	socks := cmp.Or(n.socks, n.settings.TorProxy)
	proxy := proxyFor(address)
	if socks == "" && proxy != nil && strings.HasPrefix(proxy.Scheme, "socks5") {
		socks = proxy.Host
	}
	return outgoing.Rule{TorProxy: cmp.Or(socks, defaultTor), Always: true}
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

// plainErrors puts the errors of a connection into words.
type plainErrors struct {
	*http.Client
	toOnion bool
	closed  error // for a proxy that accepts no connection; may be nil
}

// RoundTrip implements http.RoundTripper.
func (p plainErrors) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := p.Transport.RoundTrip(r)
	if err == nil || r.Context().Err() != nil {
		return res, err
	}
	if reason, ok := errors.AsType[forbidden](err); ok {
		return nil, reason
	}
	if step, ok := errors.AsType[*net.OpError](err); ok && step.Op == "proxyconnect" && p.closed != nil {
		return nil, p.closed
	}
	if reason, ok := egress.ExplainSOCKS(err); ok && p.closed != nil {
		if !p.toOnion {
			reason = "the SOCKS proxy gets no connection to it"
		}
		err = errors.New(strings.Replace(reason, "the onion service cannot be reached", "Tor does not find the service", 1))
	}
	return nil, err
}
