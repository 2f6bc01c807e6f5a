// Package transport finds the way from this machine to a relay, and carries envelopes there: on the machine itself,
// directly, through Tor, or through the sender's relay.
//
// It neither packs nor opens an envelope.
package transport

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/network/natprobe"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/policy"
)

// askTimeout is how long the relay of this machine may take to report its endpoint.
const askTimeout = 10 * time.Second

// Network says how this machine reaches relays.
type Network struct {
	Notify notice.Func // gets the warnings; NewNetwork sets it to notice.Print

	socks     string        // for all relays outside the user's network; may be ""
	settings  config.Config // as installed.OutboundSettings returns them
	hasRelay  bool
	natBlocks natprobe.Probe
	apart     bool   // set by Apart
	onlyOnion bool   // set by OfOnion
	torsocks  string // set by AfterTorsocks; may be ""
}

// NewNetwork returns the network of this machine. socks is the proxy that the user has chosen, or "".
func NewNetwork(socks string) Network {
	settings, found := installed.OutboundSettings()
	return Network{Notify: notice.Print, socks: socks, settings: settings, hasRelay: found, natBlocks: natprobe.New()}
}

// Relay returns a client for a relay that the user has chosen. If address is a public name of this machine's relay, the
// client connects locally. For one of the relay's former domains, it connects locally only if NAT blocks the domain or no
// relay responds there, so that stored mail stays reachable. An http address on this machine stays valid when its relay
// changes to HTTPS.
func (n Network) Relay(ctx context.Context, address string) (*client.Client, error) {
	if !cli.IsThisMachine(cli.HostOf(address)) {
		local := address
		if main := n.SuccessorOf(address); main != "" && n.isBehindNAT(ctx, address) {
			local = main
		} else if main != "" && !n.answers(ctx, address) {
			local = main
			n.Notify.Warn("no relay answers at %s, so the relay of this machine is asked in its place; %s", address, earlierDomainAdvice)
		}
		if relay := n.here(ctx, local); relay != nil {
			return relay, nil
		}
	}
	relay, err := n.remote(address)
	if err == nil && IsPlainLoopback(address) {
		relay.HTTP.Transport = &loopbackTransport{plain: &http.Client{Transport: relay.HTTP.Transport}, network: n, address: address}
	}
	return relay, err
}

const earlierDomainAdvice = "this earlier domain may lead to another relay by now; if it still leads here, let this machine reach it, as with a line in /etc/hosts"

// SuccessorOf returns the endpoint of this machine's relay if address is at one of its earlier domains, and otherwise "".
// Such a domain may lead to another relay by now.
func (n Network) SuccessorOf(address string) string {
	if !n.hasRelay || !strings.HasPrefix(address, "https:") {
		return ""
	}
	local, err := installed.Listening()
	if err != nil || !isAmong(address, local.BasePath, local.FurtherEndpoints()...) {
		return ""
	}
	return local.Endpoint()
}

// isBehindNAT reports whether an address at an earlier domain leads to this machine, and the router keeps the machine from
// reaching it. A proxy may pass each name to another relay, so it is false for a relay behind one.
func (n Network) isBehindNAT(ctx context.Context, address string) bool {
	local, err := installed.Listening()
	return err == nil && !local.ProxyProtocol && proxyFor(address) == nil && n.natBlocks(ctx, n.RuleFor(address), address, cli.HostOf(local.Endpoint()))
}

// LeadsElsewhere reports whether another relay than this machine's answers at an earlier domain.
func (n Network) LeadsElsewhere(ctx context.Context, address string) bool {
	if n.isBehindNAT(ctx, address) {
		return false
	}
	name, answers := n.nameAt(ctx, address)
	return answers && !SameRelay(name, n.SuccessorOf(address))
}

// Responder is the kind of server at an address.
type Responder int

// The results of ResponderAt.
const (
	OtherRelay Responder = iota
	ThisRelay            // the relay of this machine, perhaps through a proxy that still serves a URL that it has given up
	NoRelay
)

// ResponderAt asks an address that this machine's relay may once have had. It does not call an onion address, which may
// take minutes.
func (n Network) ResponderAt(ctx context.Context, address string) Responder {
	if n.IsHere(ctx, address) {
		return ThisRelay
	}
	if onion.Is(cli.HostOf(address)) {
		return OtherRelay
	}
	switch name, answers := n.nameAt(ctx, address); {
	case !answers:
		return NoRelay
	case n.IsHere(ctx, name):
		return ThisRelay
	}
	return OtherRelay
}

// answers reports whether a relay responds at address, without the local shortcut that Relay takes.
func (n Network) answers(ctx context.Context, address string) bool {
	_, answers := n.nameAt(ctx, address)
	return answers
}

// nameAt is like answers, and also returns the main endpoint of that relay, or "".
func (n Network) nameAt(ctx context.Context, address string) (name string, answers bool) {
	relay, err := n.remote(address)
	if err != nil {
		return "", false
	}
	defer relay.HTTP.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, n.RuleFor(address).Extend(askTimeout))
	defer cancel()
	name, err = relay.Endpoint(ctx)
	refused, ok := errors.AsType[*client.Error](err)
	return name, err == nil || ok && refused.ByRelay
}

// HasRelay reports whether anything shows that this machine has a relay.
func (n Network) HasRelay() bool { return n.hasRelay }

// IsHere reports whether the relay of this machine answers and has this address.
func (n Network) IsHere(ctx context.Context, address string) bool {
	relay := n.here(ctx, address)
	if relay != nil {
		relay.HTTP.CloseIdleConnections()
	}
	return relay != nil
}

// here returns a client for the relay of this machine if it answers and has this address, and otherwise nil.
func (n Network) here(ctx context.Context, address string) *client.Client {
	if !n.hasRelay {
		return nil
	}
	local, err := installed.Listening()
	if err != nil {
		return nil
	}
	if wasHere(address, local) {
		if relay := n.afterHTTPS(ctx, address); relay != nil {
			return relay
		}
	}
	relay, err := installed.Client(local)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	cli.CallByOnionName(ctx, relay, address)
	name, err := relay.Endpoint(ctx)
	if err != nil {
		return nil
	}
	relay.Audience = cmp.Or(name, policy.Here)
	if !isAmong(address, local.BasePath, cmp.Or(name, local.Endpoint()), "http://"+n.settings.OnionName, local.LocalURL()) {
		return nil
	}
	return relay
}

// isAmong reports whether an address is one of a relay's URLs, with or without its base path.
func isAmong(address, basePath string, urls ...string) bool {
	return slices.ContainsFunc(urls, func(own string) bool {
		root := strings.TrimSuffix(own, basePath)
		return SameRelay(address, root) || SameRelay(address, root+basePath)
	})
}

// SameRelay reports whether two URLs name the same relay, with or without /didcomm and a persona.
func SameRelay(a, b string) bool {
	bare := func(address string) (safehttp.Endpoint, error) {
		address, _ = cli.CutPersona(address)
		e, err := safehttp.ParseEndpoint(address)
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
