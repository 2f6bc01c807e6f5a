package transport

import (
	"crypto/rand"
	"net/http"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

const errOnionName forbidden = "the onion name is mistyped: want 56 characters and .onion, with the right checksum"

// Apart returns a network in which no client shares a Tor circuit with another. A relay then cannot link an
// anonymous message to a fetch from the same machine.
func (n Network) Apart() Network {
	n.apart = true
	return n
}

// OfOnion returns n for an identity's calls. onlyOnion means that its only external address is an onion. Calls then leave
// the local network only through Tor, unless the settings allow direct calls.
func (n Network) OfOnion(onlyOnion bool) Network {
	n.onlyOnion = n.onlyOnion || onlyOnion
	return n
}

// AfterTorsocks returns n with the rules of torsocks and the given Tor proxy. It also serves letters that an earlier
// command wrote under torsocks.
func (n Network) AfterTorsocks(proxy string) Network {
	n.socks, n.torsocks = "", proxy
	return n
}

// rule returns the base rule, which RuleFor adapts to an address.
func (n Network) rule() outgoing.Rule {
	if n.torsocks != "" {
		return cli.TorsocksRule(n.torsocks)
	}
	return cli.RuleFor(n.socks, n.onlyOnion, n.settings, n.Notify.Warn)
}

// HidesIP reports whether all Internet traffic must use Tor.
func (n Network) HidesIP() bool { return n.rule().OnlyTor }

// RuleFor returns the rule for the calls to an address.
func (n Network) RuleFor(address string) outgoing.Rule {
	rule := n.rule()
	rule.Always = onion.Is(cli.HostOf(address)) || n.socks != "" && !IsDirect(address)
	return rule
}

// dialer returns the Dialer for an address.
func (n Network) dialer(address string) outgoing.Dialer {
	d := outgoing.Dialer{Rule: n.RuleFor(address), Timeout: dialTimeout}
	if n.apart { // Tor isolates circuits by SOCKS credentials
		d.Login = url.UserPassword("holdmail", rand.Text())
	}
	return d
}

// remote returns a client that calls a relay at its address.
func (n Network) remote(address string) (*client.Client, error) {
	if host := cli.HostOf(address); onion.Is(host) && !onion.ValidHost(host) {
		return nil, errOnionName
	}
	return cli.Connect(address, n.dialer(address))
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
