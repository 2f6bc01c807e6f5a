package relaycli

import (
	"cmp"
	"context"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/operator/localpull"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/status"
)

// ClosedWay returns doctor's problem with a relay that refuses the Internet against its settings, and the remedy. It
// returns "" if there is no such problem, or if it is dismissed. t may be nil.
func ClosedWay(t *status.Tor, dismissed doctor.Dismissed) string {
	if t == nil || t.ClosedWay == "" {
		return ""
	}
	for _, f := range relaydoctor.Check(status.Snapshot{Tor: t, Dismissed: dismissed}) {
		if f.Wrong() && f.Subject == t.ClosedWay {
			return f.Text + "; " + f.Do
		}
	}
	return ""
}

// HidingWarnings says if a change of the settings ends the hiding of the relay, or closes a way in from the Internet.
func HidingWarnings(before, after config.Config) (all []string) {
	was, is := server.TorOf(before), server.TorOf(after)
	// A relay with a remedy shows its IP address in some calls, and still keeps it apart from the onion name elsewhere.
	if was.HidesIP && !is.HidesIP || MeansToHide(was) && !MeansToHide(is) {
		all = append(all, "this change ends the hiding: the relay no longer hides its IP address, because "+cmp.Or(is.ShowsIP, "it has no onion address"))
	}
	if is.ClosedWay != "" && is.ClosedWay != was.ClosedWay {
		all = append(all, ClosedWay(&is, nil))
	}
	return all
}

// MeansToHide reports whether the relay's only outside address is an onion, and the owner has not turned the hiding off.
func MeansToHide(t status.Tor) bool { return t.HidesIP || t.Remedy != "" }

// Changed returns what follows each change of a relay's settings, for installed.Change.Made.
func Changed(ctx context.Context) func(before, after config.Config) {
	return func(before, after config.Config) {
		cli.WarnEach(HidingWarnings(before, after))
		localpull.ShareAlerts(ctx, service.Caller(), before, after)
	}
}
