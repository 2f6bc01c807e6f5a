package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/httpsconfig"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// wayOut returns the rule for the alerts, heartbeats and notifications of a relay.
func wayOut(c config.Config) push.Rule {
	return push.Rule{TorProxy: c.TorProxy, OnlyTor: addresses.OnionIsPrivate(c), Proxy: http.ProxyFromEnvironment}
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
	case kind.IsNear(), status.IsPlainOutside(address):
		return outgoing.Rule{}
	}
	return wayForClients(c)
}

// leavesInPlain is like status.IsPlainOutside, and counts a domain that the hosts file puts on the local network as inside.
func leavesInPlain(address string) bool {
	return status.IsPlainOutside(address) && push.Rule{OnlyTor: true}.TakesTor(address)
}

// TorOf returns what the settings of a relay and its certificate files say about its use of Tor. It makes no call, so
// ProxyProblem is empty. It leaves out certificate files that this process cannot read.
func TorOf(c config.Config) status.Tor {
	return torOf(c, addresses.Of(c, addresses.Machine{Names: httpsconfig.NamesInFile(c.HTTPS.CertFile)}))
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

// socksTimeout is how long the proxy may take to answer a greeting.
const socksTimeout = 3 * time.Second

// checkSOCKS returns an error unless a SOCKS5 proxy answers at an address. It requests no connection through the proxy.
func checkSOCKS(ctx context.Context, address string) error {
	deadline := time.Now().Add(socksTimeout)
	conn, err := outgoing.Dialer{Timeout: socksTimeout}.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(deadline)     // fails only on a closed connection
	_, _ = conn.Write([]byte{5, 1, 0}) // this offers version 5 without authentication; after an error, the read fails too
	var answer [2]byte
	if _, err := io.ReadFull(conn, answer[:]); err != nil {
		return fmt.Errorf("the program at %s does not answer as a SOCKS5 proxy: %w", address, err)
	}
	switch {
	case answer[0] != 5:
		return fmt.Errorf("the program at %s is not a SOCKS5 proxy", address)
	case answer[1] != 0:
		return fmt.Errorf("the SOCKS5 proxy at %s demands authentication", address)
	}
	return nil
}
