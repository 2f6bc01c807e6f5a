package relaydoctor

import (
	"net/http"
	"net/netip"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

// Check checks a running relay by its figures.
func Check(s status.Snapshot) []doctor.Finding {
	var f findings
	f.risks(s.Risks, s.Installation)
	f.clock(s)
	f.lostStore(s.Store, s.Installation)
	f.space(s.Store, s.Installation)
	f.copyOnWrite(s.Store, s.Installation)
	f.failover(s.Store, s.Risks)
	f.leftBehind(s.LeftBehind, s.Installation)
	f.access(s)
	f.addresses(s)
	f.closedWay(s.Tor, s.Installation)
	f.certificates(s)
	f.tor(s.Tor, s.Installation)
	f.hiding(s.Tor)
	f.priceOfHiding(s)
	f.archon(s)
	f.webhooks(s)
	f.losses(s)
	f.notifications(s.Notifications, s.Tor, s.Installation)
	f.alerts(s.Alerts, s.Installation)
	f.copies(s)
	f.deadLetters(s)
	f.internalErrors(s)
	f.backup(s)
	f.version(s)
	return doctor.Dismissed(s.Dismissed).Apply(f.Findings)
}

func (f *findings) risks(all []durable.Risk, how status.Installation) {
	for _, r := range all {
		if r.Memory {
			f.Wrong(problemkind.LostAtReboot, r.Remedy+"; if that is intended, run "+how.Command("doctor --dismiss"), "%s", r.Text).About(r.Path).Optional = true
		} else {
			f.Hint(r.Remedy, "%s", r.Text)
		}
	}
}

func (f *findings) clock(s status.Snapshot) {
	if s.ClockSynced {
		f.Passed(problemkind.Clock, "", "the clock is synchronised")
		return
	}
	also := ""
	if s.AddressOf(status.Onion) != "" || s.Tor != nil && s.Tor.Proxy != "" {
		also = ", and Tor may not start"
	}
	f.Wrong(problemkind.Clock, "run sudo timedatectl set-ntp true, and check that this machine can reach a time server; if the clock is right without one, run "+s.Installation.Command("doctor --dismiss"),
		"the clock is not synchronised, so dates may be wrong%s", also).Optional = true
}

func (f *findings) access(s status.Snapshot) {
	switch a := s.Access; {
	case a == nil:
	case a.Nobody() && s.Webhooks == nil: // a relay for webhooks alone needs no owners
		f.Wrong(problemkind.NoOwners, "add an owner with "+s.Installation.Command("mailbox allow DID"), "the relay is %s", a.Summary())
	default:
		f.OK("the relay is %s", a.Summary())
	}
}

// archon checks the Gatekeeper and the node. If they are one server, it has one finding, of the Gatekeeper's kind.
func (f *findings) archon(s status.Snapshot) {
	if s.Node != nil && s.Gatekeeper != nil && s.Node.URL == s.Gatekeeper.URL {
		f.node(s.Node, problemkind.Gatekeeper, s.Tor)
		return
	}
	f.gatekeeper(s.Gatekeeper, s.Tor)
	f.node(s.Node, problemkind.Node, s.Tor)
}

func (f *findings) node(n *status.Gatekeeper, kind problemkind.Kind, t *status.Tor) {
	switch {
	case n == nil:
	case n.Problem != "":
		f.Wrong(kind, "start the node, or correct HOLDMAIL_NODE_URL; the log of the relay says more, and the relay tests the node until it answers"+withoutTor(t, n.URL),
			"Archon wallets get no mail, because their node does not answer: %s", n.Problem)
	case n.Answered != nil:
		f.OK("the Archon node answers at %s", n.URL)
	}
}

func (f *findings) gatekeeper(g *status.Gatekeeper, t *status.Tor) {
	switch {
	case g == nil || g.Problem == "" && g.Answered == nil: // nobody has needed it
	case g.Problem != "" && g.Unexpected:
		f.Hint("ignore this unless you use Archon, because anybody can ask for such a DID; if you use Archon, start the Gatekeeper and set ARCHON_GATEKEEPER_URL",
			"a client has asked for a DID that needs a Gatekeeper, and the Gatekeeper does not answer: %s", g.Problem)
	case g.Problem != "":
		f.Wrong(problemkind.Gatekeeper, "start the Gatekeeper, correct ARCHON_GATEKEEPER_URL, or remove gatekeeper from HOLDMAIL_RESOLVERS if you do not need it; the next fetch for such a DID tests it"+withoutTor(t, g.URL),
			"owners of some DIDs cannot fetch their mail, because the Gatekeeper does not answer: %s", g.Problem)
	default:
		f.OK("the Gatekeeper answers at %s", g.URL)
	}
}

// RefusalSpan says which time the refusals of a snapshot cover.
func RefusalSpan(s status.Snapshot) string {
	if time.Duration(s.UptimeSeconds)*time.Second < time.Hour {
		return "since the start"
	}
	return "in the last hour"
}

func (f *findings) internalErrors(s status.Snapshot) {
	var count int64
	for _, r := range s.Refusals {
		if r.Status == http.StatusInternalServerError {
			count += r.Count
		}
	}
	if count > 0 {
		f.Wrong(problemkind.InternalErrors, "see the log of the relay, and report what it says as a bug",
			"requests that failed %s because of an error in the relay: %d", RefusalSpan(s), count).Counting(count)
	}
}

func (f *findings) version(s status.Snapshot) {
	if s.Replaced == "" {
		f.OK("the relay runs the installed version, %s", s.Version)
		return
	}
	f.Wrong(problemkind.NewVersion, "restart the relay: "+s.Installation.Service("restart"), "another version is installed in %s, and the relay still runs %s", s.Replaced, s.Version)
}

// addresses checks that there is an address for senders. Address tests it.
func (f *findings) addresses(s status.Snapshot) {
	if at, _ := netip.ParseAddrPort(s.Address); at.Addr().IsLoopback() && container.IsIsolated() {
		f.Hint("unless its proxy shares the container's network, unset ARCHON_BIND_ADDRESS", "the relay listens on the container's own loopback, which a published port does not reach")
	}
	for _, peer := range s.UntrustedProxies {
		f.Hint(source.HowToTrust(peer), "%s sends forwarding headers, but is not a trusted proxy, so all its clients share one budget", peer)
	}
	if s.Endpoint == "" {
		f.Wrong(problemkind.NoAddress, s.EndpointAdvice(), "the relay does not know its own address, so it cannot tell wallets where mail should be sent")
	}
}
