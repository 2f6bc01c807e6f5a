package doctor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hookage"
	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// longestTTL is the greatest value of HOLDMAIL_HOOK_TTL and of HOLDMAIL_PULL_MAX_AGE.
const longestTTL = 36500 * 24 * time.Hour

// age compares the greatest age that pull accepts with the time for which the relay keeps deliveries. It reports those
// that stay at the relay because of their age.
func (f *findings) age(h HomeComputer, queue pull.RelayStatus, s PullStatus) {
	maxAge := cmp.Or(h.MaxAge, hookage.Default)
	if !s.Started.IsZero() && !s.Stopped {
		maxAge = cmp.Or(s.MaxAge, maxAge) // a flag or its environment may have set it
	}
	ttl := time.Duration(min(max(queue.TTLMs, 0), longestTTL.Milliseconds())) * time.Millisecond
	switch {
	case s.TooOld > 0:
		refusedAt := cmp.Or(s.MaxAge, maxAge)
		f.wrong(kinds.TooOld, h.raiseMaxAge(max(ttl, neededAge(queue, refusedAt)))+"; the deliveries wait at the relay until they expire",
			"holdmail pull: deliveries that stay at the relay because they are older than %s: %d", hookage.Text(refusedAt), s.TooOld)
	case ttl > maxAge:
		f.wrong(kinds.MaxAgeShort, h.raiseMaxAge(ttl), "the relay keeps deliveries for %s (HOLDMAIL_HOOK_TTL), but holdmail pull accepts none older than %s",
			hookage.Text(ttl), hookage.Text(maxAge))
	case ttl > 0:
		f.ok("the relay keeps deliveries for %s, and holdmail pull accepts them for %s", hookage.Text(ttl), hookage.Text(maxAge))
	case queue.KeyID != "":
		f.hint("check that HOLDMAIL_HOOK_TTL at the relay is not longer",
			"holdmail pull accepts deliveries for %s (HOLDMAIL_PULL_MAX_AGE); the relay does not report how long it keeps them", hookage.Text(maxAge))
	}
	if s.Forgotten > 0 {
		f.wrong(kinds.Forgotten, "ask their senders to resend them. If your program tolerates duplicates, stop holdmail pull instead, and fetch them with an empty ledger: "+
			"holdmail pull --once --state NEW_FOLDER --max-age "+hookage.Text(max(ttl, neededAge(queue, maxAge)))+
			". It fetches new deliveries too, so keep that folder until no delivery waits in it",
			"holdmail pull: deliveries that stay at the relay because the ledger has forgotten their time, so they could be replays: %d", s.Forgotten)
	}
}

// neededAge returns a greatest age above maxAge that the oldest delivery at the relay does not reach within a day.
func neededAge(queue pull.RelayStatus, maxAge time.Duration) time.Duration {
	if queue.Oldest != nil {
		maxAge = max(maxAge, time.Since(time.UnixMilli(*queue.Oldest)))
	}
	return min(maxAge, longestTTL-24*time.Hour) + 24*time.Hour
}

func (h HomeComputer) raiseMaxAge(to time.Duration) string {
	return fmt.Sprintf("set HOLDMAIL_PULL_MAX_AGE=%s in %s, and run %s", hookage.Text(to), h.Files.Settings, h.Restart)
}
