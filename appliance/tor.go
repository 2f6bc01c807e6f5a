package appliance

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/addresses"
	"github.com/holdmail/holdmail/appliance/internal/certificates"
	"github.com/holdmail/holdmail/appliance/internal/push"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// wayOut returns the rule for the alerts, heartbeats and notifications of a relay.
func wayOut(c config.Config) push.Rule {
	return push.Rule{Rule: outgoing.Rule{TorProxy: c.TorProxy, OnlyTor: addresses.OnionIsPrivate(c)}, Proxy: http.ProxyFromEnvironment}
}

// wayForClients returns the rule for the calls that clients cause. A relay without a Tor proxy makes them directly, and
// doctor reports that.
func wayForClients(c config.Config) outgoing.Rule {
	if c.TorProxy == "" || !addresses.OnionIsPrivate(c) {
		return outgoing.Rule{}
	}
	return outgoing.Rule{TorProxy: c.TorProxy, OnlyTor: true}
}

// torDelay returns how much longer a lookup for a client may take than without Tor.
func torDelay(c config.Config) time.Duration { return wayForClients(c).Extend(0) }

// wayTo returns the rule for the calls to a Gatekeeper or a node. They name the keys of DIDs, which an exit of Tor could
// replace in plain HTTP.
func wayTo(c config.Config, address string) outgoing.Rule {
	switch kind := status.KindOf(address); {
	case kind == status.Onion:
		return outgoing.Rule{TorProxy: c.TorProxy, Always: true}
	case kind.IsNear(), isPlainOutside(address):
		return outgoing.Rule{}
	}
	return wayForClients(c)
}

// isPlainOutside reports whether a URL is on the Internet, and has no TLS.
func isPlainOutside(address string) bool {
	kind := status.KindOf(address)
	return strings.HasPrefix(strings.ToLower(address), "http:") && (kind == status.Domain || kind == status.PublicIP)
}

// leavesInPlain is like isPlainOutside, and counts a domain that the hosts file puts in the own network as inside.
func leavesInPlain(address string) bool {
	return isPlainOutside(address) && push.Rule{Rule: outgoing.Rule{OnlyTor: true}}.TakesTor(address)
}

// TorOf returns what the settings of a relay and its certificate files say about its use of Tor. It makes no call, so
// ProxyProblem is empty. It leaves out certificate files that this process cannot read.
func TorOf(c config.Config) status.Tor {
	return torOf(c, addresses.Of(c, addresses.Machine{Names: certificates.NamesInFile(c.HTTPS.CertFile)}))
}

func torOf(c config.Config, ways addresses.List) status.Tor {
	s := status.Tor{Name: c.OnionName, Listen: c.Onion.Listen, Proxy: c.TorProxy, ClosedWay: ways.ClosedWay()}
	s.HidesIP, s.ShowsIP, s.Remedy = exposure(c, ways)
	return s
}

// torStatus returns nil if the relay does not use Tor.
func torStatus(ctx context.Context, c config.Config, ways addresses.List) *status.Tor {
	s := torOf(c, ways)
	if s == (status.Tor{}) {
		return nil
	}
	if s.Proxy != "" {
		s.ProxyProblem = text(checkSOCKS(ctx, s.Proxy))
	}
	return &s
}

// exposure reports whether a relay with an onion address hides its IP address. If not, it says why, and returns a remedy
// unless the owner wants it so.
func exposure(c config.Config, ways addresses.List) (hides bool, why, remedy string) {
	const or = "; if you use Tor only to get past a router, set HOLDMAIL_HIDE_IP=off"
	plain := func(variable string) (bool, string, string) {
		return false, "it calls " + variable + " directly, since an exit of Tor could forge an answer in plain http",
			"set " + variable + " to an https or onion URL, or to one in your own network, where a domain needs a line in /etc/hosts" + or
	}
	switch {
	case c.OnionName == "" && !ways.OnlyOnion():
		return false, "", ""
	case !ways.OnlyOnion():
		return false, "it also has a public URL", ""
	case c.ShowIP:
		return false, "HOLDMAIL_HIDE_IP is off", ""
	case c.TorProxy == "":
		return false, "it has no Tor proxy, and calls other hosts directly", "set ARCHON_DIDCOMM_TOR_PROXY, usually to 127.0.0.1:9050" + or
	case leavesInPlain(c.NodeURL):
		return plain("HOLDMAIL_NODE_URL")
	case slices.Contains(c.Resolvers, config.ResolverGatekeeper) && leavesInPlain(c.Gatekeeper):
		return plain("ARCHON_GATEKEEPER_URL")
	}
	return true, "", ""
}
