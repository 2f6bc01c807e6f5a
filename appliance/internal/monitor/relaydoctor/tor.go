package relaydoctor

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// closedWay reports a relay that refuses the Internet, although its settings look as if mail should come from there. It
// goes by the settings alone, because any stranger can cause a refusal.
func (f *findings) closedWay(t *status.Tor, how status.Installation) {
	if t == nil || t.ClosedWay == "" {
		return
	}
	f.Wrong(problemkind.InternetRefused, "to take that mail, set HOLDMAIL_PUBLIC_URL to the relay's address on the Internet, which ends the hiding of its IP address; "+
		"if only Tor and your own network should reach it, run "+how.Command("doctor --dismiss"),
		"the relay refuses mail from the Internet, although it has %s: without a public URL, it hides behind its onion address", t.ClosedWay).
		About(t.ClosedWay).Optional = true
}

func (f *findings) tor(t *status.Tor, how status.Installation) {
	restart := "sudo systemctl restart tor"
	if how == status.Container {
		restart = how.Service("restart")
	}
	do := "start Tor (" + restart + "), or correct ARCHON_DIDCOMM_TOR_PROXY"
	switch {
	case t == nil || t.Proxy == "":
	case t.ProxyProblem != "" && t.HidesIP:
		f.Wrong(problemkind.Tor, do+"; "+outgoing.AllowDirect,
			"the relay can call nothing outside its own network, because Tor cannot be reached: %s", t.ProxyProblem)
	case t.ProxyProblem != "":
		f.Wrong(problemkind.Tor, do,
			"mail for onion services cannot be delivered, because Tor cannot be reached: %s", t.ProxyProblem)
	default:
		f.OK("the SOCKS port of Tor can be reached at %s", t.Proxy)
	}
}

// endHiding replaces outgoing.AllowDirect where a line in the hosts file cannot help.
const endHiding = "HOLDMAIL_HIDE_IP=off calls all but onion services directly, and shows your IP address"

// withoutTor returns a further remedy for a URL that is called through Tor only because the relay hides.
func withoutTor(t *status.Tor, address string) string {
	switch kind := status.KindOf(address); {
	case t == nil || !t.HidesIP || kind.IsNear() || kind == status.Onion:
		return ""
	case kind == status.PublicIP:
		return "; " + endHiding
	}
	return "; " + outgoing.AllowDirect
}

// hiding says whether the calls of a relay with an onion address show its IP address. Whether Tor hides the onion service
// depends on Tor's configuration, which the relay does not know.
func (f *findings) hiding(t *status.Tor) {
	const shows = "the relay does not hide its IP address, because %s"
	switch {
	case t == nil:
	case t.HidesIP:
		f.Passed(problemkind.ShowsIP, "", "the relay calls the Internet only through Tor, which hides its IP address from the hosts that it calls")
	case t.Remedy != "":
		f.Wrong(problemkind.ShowsIP, t.Remedy, shows, t.ShowsIP)
	case t.ShowsIP != "":
		f.OK(shows, t.ShowsIP)
	}
}

// priceOfHiding names the requests that have failed only because of HOLDMAIL_HIDE_IP. They are no problem, since any
// stranger can cause them.
func (f *findings) priceOfHiding(s status.Snapshot) {
	for _, r := range s.Refusals {
		if r.Hiding == "" {
			continue
		}
		reason, do := r.Reason, "that matters only if they are yours or your friends'"
		if r.Hiding == status.HidingUsesTor {
			reason = strings.TrimSuffix(reason, safehttp.CallDirectly) // the hint names a safer remedy first
			do += "; " + outgoing.AllowDirect + "; in your own network, a delivery also needs HOLDMAIL_DELIVER_PRIVATE, and a did:web HOLDMAIL_WEB_PRIVATE"
		}
		f.Hint(do+"; see docs/tor.md", "%d requests %s got this answer: %s", r.Count, RefusalSpan(s), reason)
	}
}
