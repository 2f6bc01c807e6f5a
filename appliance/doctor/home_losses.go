package doctor

import (
	"fmt"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// resendAndDismiss ends the remedies for requests that only their senders still have.
const resendAndDismiss = "; then ask the sender to resend them, and clear this with holdmail doctor --dismiss"

// lostAtRelay reports the requests that have not come home from the relay, or soon will not.
func (f *findings) lostAtRelay(h HomeComputer, losses pull.Losses) {
	if e := losses.Expiring; e.Count > 0 {
		left := time.Duration(min(max(e.SecondsLeft, 0), int64(longestTTL.Seconds()))) * time.Second
		f.wrong(kinds.HookExpiring, "correct any problems above; then fetch them: "+h.start(), "deliveries that will soon expire at the relay: %d; the first in %s", e.Count, left)
	}
	for _, e := range losses.Expired {
		f.wrong(kinds.HookExpired, "run holdmail pull more often, or raise HOLDMAIL_HOOK_TTL at the relay and HOLDMAIL_PULL_MAX_AGE in "+h.Files.Settings+resendAndDismiss,
			"hook %s: deliveries that expired at the relay before they were fetched: %d; the last at %s",
			e.Hook, e.Count, e.Last.Local().Format(time.DateTime)).about(e.Hook).counting(e.Count).lastAt(e.Last)
	}
	for _, t := range losses.TurnedAway {
		f.wrong(kinds.HookRefused, turnedAwayAdvice(t.Status)+resendAndDismiss, "hook %s: requests that the relay refused with %d, because %s: %d; the last at %s",
			t.Hook, t.Status, t.Reason(), t.Count, t.Last.Local().Format(time.DateTime)).about(fmt.Sprint(t.Hook, " ", t.Status)).counting(t.Count).lastAt(t.Last)
	}
}

func turnedAwayAdvice(status int) string {
	switch status {
	case http.StatusRequestEntityTooLarge:
		return "raise HOLDMAIL_HOOK_MAX_BODY at the relay"
	case http.StatusTooManyRequests:
		return "raise HOLDMAIL_HOOK_RATE_PER_ADDRESS and HOLDMAIL_HOOK_RATE at the relay"
	}
	return "keep holdmail pull running, or raise HOLDMAIL_HOOK_ADDRESS_DELIVERIES and HOLDMAIL_HOOK_ADDRESS_BYTES at the relay, and run holdmail doctor there"
}
