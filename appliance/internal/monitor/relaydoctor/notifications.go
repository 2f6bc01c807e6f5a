package relaydoctor

import (
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// notifications reports a failing URL as a problem only if the operator has set it, because anybody can set one that fails.
func (f *findings) notifications(all []status.Notifications, t *status.Tor, how status.Installation) {
	for _, n := range all {
		held := ""
		if n.HeldUntil != nil {
			held = "; some wait until " + n.HeldUntil.Local().Format(doctor.Minute) + " for the limit of a service"
		}
		switch {
		case n.NoProxy:
			direct := endHiding // the URLs of clients never lead into the local network
			if n.Of == status.ListedURLs {
				direct = outgoing.AllowDirect
			}
			f.Wrong(problemkind.CallNeedsTor, setTorProxy+"; "+direct, "notifications to the URLs of %s cannot be sent: they must go through Tor, and the relay has no Tor proxy", n.Of).About(n.Of)
		case n.Failing > 0 && n.Of == status.ListedURLs:
			advice := notificationAdvice(n, how)
			if t != nil && t.HidesIP {
				advice += "; " + outgoing.AllowDirect
			}
			f.Wrong(problemkind.NotificationsFail, advice+doctorNames(how), "notifications fail for %d of the owners on the list: %s%s", n.Failing, n.Reason, held)
		case n.Failing > 0:
			f.Hint("wallets have set these URLs, so only their owners can correct them", "%s; the last failure: %s%s", n.Summary(), n.Reason, held)
		case n.Sent == 0 && n.Of == status.ListedURLs:
			f.Hint("the next mail for such an owner tests its URL", "no notification has reached the URL of an owner since the start%s", held)
		case n.Sent == 0:
		case n.Failed > 0:
			f.OK("%s; the last failure: %s%s", n.Summary(), n.Reason, held)
		default:
			f.OK("%s%s", n.Summary(), held)
		}
	}
}

func notificationAdvice(n status.Notifications, how status.Installation) string {
	if n.Limited {
		return "the service limits the number of notifications, and the relay retries automatically; raise HOLDMAIL_NOTIFY_INTERVAL, or use an account or a server of your own"
	}
	return "check that the service runs, or correct the URL and its token with " + how.Command("mailbox allow DID --notify URL") + "; the next mail tests it"
}

const setTorProxy = "set ARCHON_DIDCOMM_TOR_PROXY, usually to 127.0.0.1:9050"

// alerts checks the calls to the operator's URLs by their last results.
func (f *findings) alerts(a *status.Alerts, how status.Installation) {
	if a == nil {
		return
	}
	f.calls(a.Posts, "alert", "HOLDMAIL_ALERT_URL", "check that the service runs, or set and test another URL with "+how.Command("setup --alerts URL"))
	f.calls(a.Heartbeat, "heartbeat", "HOLDMAIL_HEARTBEAT_URL", "check that the service runs, or correct HOLDMAIL_HEARTBEAT_URL")
}

func (f *findings) calls(c *status.Calls, what, variable, do string) {
	switch {
	case c == nil:
	case c.NoProxy:
		f.Wrong(problemkind.CallNeedsTor, setTorProxy+", or set "+variable+" to an address in your own network; "+outgoing.AllowDirect,
			"no %s can be sent: it must go through Tor, and the relay has no Tor proxy", what).About(what)
	case c.Failing > 0 && c.Tor:
		f.Wrong(problemkind.TorCallFails, "check that Tor runs and that the service accepts calls from Tor; "+do+"; "+outgoing.AllowDirect,
			"the last %s could not be sent through Tor, and is tried again: %s", what, c.Reason).About(what)
	case c.Failing > 0:
		f.Wrong(problemkind.CallFails, do, "the last %s could not be sent, and is tried again: %s", what, c.Reason).About(what)
	case c.Sent > 0:
		f.OK("the last %s was accepted on %s", what, c.LastSent.Local().Format(doctor.Minute))
	}
}
