package doctor

import (
	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

const setTorProxy = "set ARCHON_DIDCOMM_TOR_PROXY, usually to 127.0.0.1:9050"

// alerts checks the calls to the operator's URLs by their last results.
func (f *findings) alerts(a *status.Alerts) {
	if a == nil {
		return
	}
	f.calls(a.Posts, "alert", "HOLDMAIL_ALERT_URL", "check that the service runs, or set and test another URL with sudo holdmail setup --alerts URL")
	f.calls(a.Heartbeat, "heartbeat", "HOLDMAIL_HEARTBEAT_URL", "check that the service runs, or correct HOLDMAIL_HEARTBEAT_URL")
}

func (f *findings) calls(c *status.Calls, what, variable, do string) {
	switch {
	case c == nil:
	case c.NoProxy:
		f.wrong(kinds.CallNeedsTor, setTorProxy+", or set "+variable+" to an address in your own network; "+outgoing.AllowDirect,
			"no %s can be sent: it must go through Tor, and the relay has no Tor proxy", what).about(what)
	case c.Failing > 0 && c.Tor:
		f.wrong(kinds.TorCallFails, "check that Tor runs and that the service accepts calls from Tor; "+do+"; "+outgoing.AllowDirect,
			"the last %s could not be sent through Tor, and is tried again: %s", what, c.Reason).about(what)
	case c.Failing > 0:
		f.wrong(kinds.CallFails, do, "the last %s could not be sent, and is tried again: %s", what, c.Reason).about(what)
	case c.Sent > 0:
		f.ok("the last %s was accepted on %s", what, c.LastSent.Local().Format(minute))
	}
}
