package homedoctor

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/status"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookage"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// PullStatus is the last status of this computer's pull.
type PullStatus struct {
	pull.Status
	Settings string    `json:"settings"`         // path of the file that it has read
	Started  time.Time `json:"started,omitzero"` // zero for holdmail pull --once, which reads the settings anew each time
	Target   string    `json:"target,omitempty"` // the default target of the hooks; it may contain a password
	Stopped  bool      `json:"-"`                // nothing listens on its socket
	// SearchPath is its PATH. That of a service is often shorter than that of a terminal.
	SearchPath string `json:"path,omitempty"`
	// Restricted says how to lift the limits that its service puts on scripts. It is empty if there are none.
	Restricted string `json:"restricted,omitempty"`
	// Timeout is how long the programs of hooks without a timeout may take. It is 0 if the owner has not set it.
	Timeout time.Duration `json:"timeout,omitempty"`
	// HooksError says why it cannot read the hooks, and so serves those that it had before.
	HooksError string `json:"hooksError,omitempty"`
	// Alerts means that it has a URL for alerts.
	Alerts bool `json:"alerts,omitempty"`
	// AlertError says why its last alert has failed, at the time AlertFailed. It is empty after one that has arrived.
	AlertError  string    `json:"alertError,omitempty"`
	AlertFailed time.Time `json:"alertFailed,omitzero"`
}

// cannotReach reports whether deliveries wait for a program that pull cannot reach.
func (s PullStatus) cannotReach() bool { return isUnreachable(s.Handler) }

// The subjects of the troubles that pull reports itself.
const (
	fetching    = "fetching"
	handingOver = "handing over"
	hooksFile   = "hooks file"
)

// start returns how to start holdmail pull, and where its settings are.
func (h Computer) start() string {
	return fmt.Sprintf("run %s, or holdmail pull in a terminal (settings: %s)", h.Restart, h.Files.Settings)
}

// pull checks the last status of this computer's pull, and returns it. It is empty if there is none.
func (f *findings) pull(h Computer) PullStatus {
	s, err := h.Pull()
	switch {
	case err != nil:
		f.Wrong(problemkind.PullUnreadable, h.start(), "the status of holdmail pull in %s cannot be read: %v", h.Files.Status, err)
		return PullStatus{}
	case s == nil:
		f.Wrong(problemkind.PullNeverRan, h.start(), "holdmail pull has not run here")
		return PullStatus{}
	}
	before := len(f.Findings)
	if s.Trouble != "" {
		do := "correct any problems above; then " + h.start()
		if strings.HasPrefix(s.Trouble, signature.ErrNoKeys.Error()) {
			do = "let this computer or its proxy reach that server; the events of Teams or Google Chat wait at the relay, and holdmail pull retries automatically"
		}
		f.Wrong(problemkind.PullTrouble, do, "holdmail pull: %s", s.Trouble).About(fetching)
	} else if s.Stopped && !s.Started.IsZero() || time.Since(s.Updated) > stoppedAfter {
		f.Wrong(problemkind.PullStopped, h.start(), "holdmail pull is not running; its last status is from %s", s.Updated.Local().Format(time.DateTime))
	}
	f.pullSettings(h, s)
	f.pullHooks(h, s)
	if n := s.RefusedForTime - s.TooOld - s.Forgotten; n > 0 {
		f.Wrong(problemkind.RefusedForTime, "set the clock of this computer, or the clock of the relay in HOLDMAIL_PULL_RELAY in "+h.Files.Settings+"; the deliveries wait at the relay until then",
			"holdmail pull: deliveries refused for their time: %d, %s outside the allowed range", n, s.TimeOff)
	}
	if doctor.IsNearlyFull(s.LedgerBytes, s.LedgerMax) {
		f.Wrong(problemkind.LedgerNearlyFull, "raise HOLDMAIL_PULL_LEDGER_MAX in "+h.Files.Settings+", and run "+h.Restart+"; the ledger lists the deliveries that your programs have had, so that none runs twice",
			"holdmail pull: its ledger is nearly full, with %d of %d bytes; pull fetches nothing when it is full", s.LedgerBytes, s.LedgerMax)
	}
	switch {
	case len(f.Findings) > before:
	case s.Stopped:
		f.OK("holdmail pull --once has run at %s", s.Updated.Local().Format(time.DateTime))
	default:
		f.OK("holdmail pull is running")
	}
	return *s
}

// pullSettings checks that pull runs with the settings that this command has read.
func (f *findings) pullSettings(h Computer, s *PullStatus) {
	if s.Settings != "" && s.Settings != h.Files.Settings {
		f.Wrong(problemkind.OtherSettings, "run this command as "+sameFolder+", or move the settings",
			"holdmail pull reads its settings from %s, and this command from %s", s.Settings, h.Files.Settings)
		return
	}
	if file, err := os.Stat(h.Files.Settings); err == nil && !s.Started.IsZero() && file.ModTime().After(s.Started) {
		f.Wrong(problemkind.SettingsChanged, "run "+h.Restart, "%s has changed since holdmail pull started", h.Files.Settings)
	}
}

// pullHooks checks that a running pull can read the hooks if this command can. It gets time to notice a correction.
func (f *findings) pullHooks(h Computer, s *PullStatus) {
	if s.HooksError == "" || s.Stopped {
		return
	}
	_, errHooks := h.Hooks()
	if file, err := os.Stat(h.Files.Hooks); errHooks != nil || err == nil && file.ModTime().After(s.Updated) {
		return
	}
	f.Wrong(problemkind.PullTrouble, "let it read "+h.Files.Hooks+", or run "+h.Restart,
		"holdmail pull cannot read the hooks, and goes on with those that it had before: %s", s.HooksError).About(hooksFile)
}

func (f *findings) homeAlerts(h Computer, s PullStatus) {
	if !s.Alerts && !s.Started.IsZero() {
		advice := "set HOLDMAIL_ALERT_URL in " + h.Files.Settings
		if h.Installation == status.SystemService {
			advice += ", or run " + h.Installation.Command("setup") + ", which gives it the relay's"
		}
		f.Hint(advice, "holdmail pull has no URL for alerts, so nobody is told when a program fails")
	}
	if s.AlertError != "" {
		f.Wrong(problemkind.AlertFailed, "check HOLDMAIL_ALERT_URL in "+h.Files.Settings+"; the next alert that arrives clears this, and so does holdmail doctor --dismiss",
			"holdmail pull could not send an alert at %s: %s", s.AlertFailed.Local().Format(time.DateTime), s.AlertError).LastAt(s.AlertFailed)
	}
}

// longestTTL is the greatest value of HOLDMAIL_HOOK_TTL and of HOLDMAIL_PULL_MAX_AGE.
const longestTTL = 36500 * 24 * time.Hour

// age compares the maximum age that pull accepts with the time for which the relay keeps deliveries. It reports those
// that stay at the relay because of their age.
func (f *findings) age(h Computer, queue pull.RelayStatus, s PullStatus) {
	maxAge := cmp.Or(h.MaxAge, hookage.Default)
	if !s.Started.IsZero() && !s.Stopped {
		maxAge = cmp.Or(s.MaxAge, maxAge) // a flag or its environment may have set it
	}
	ttl := time.Duration(min(max(queue.TTLMs, 0), longestTTL.Milliseconds())) * time.Millisecond
	switch {
	case s.TooOld > 0:
		refusedAt := cmp.Or(s.MaxAge, maxAge)
		f.Wrong(problemkind.TooOld, h.raiseMaxAge(max(ttl, neededAge(queue, refusedAt)))+"; the deliveries wait at the relay until they expire",
			"holdmail pull: deliveries that stay at the relay because they are older than %s: %d", hookage.Text(refusedAt), s.TooOld)
	case ttl > maxAge:
		f.Wrong(problemkind.MaxAgeShort, h.raiseMaxAge(ttl), "the relay keeps deliveries for %s (HOLDMAIL_HOOK_TTL), but holdmail pull accepts none older than %s",
			hookage.Text(ttl), hookage.Text(maxAge))
	case ttl > 0:
		f.OK("the relay keeps deliveries for %s, and holdmail pull accepts them for %s", hookage.Text(ttl), hookage.Text(maxAge))
	case queue.KeyID != "":
		f.Hint("check that HOLDMAIL_HOOK_TTL at the relay is not longer",
			"holdmail pull accepts deliveries for %s (HOLDMAIL_PULL_MAX_AGE); the relay does not report how long it keeps them", hookage.Text(maxAge))
	}
	if s.Forgotten > 0 {
		f.Wrong(problemkind.Forgotten, "ask their senders to resend them. If your program tolerates duplicates, stop holdmail pull instead, and fetch them with an empty ledger: "+
			"holdmail pull --once --state NEW_FOLDER --max-age "+hookage.Text(max(ttl, neededAge(queue, maxAge)))+
			". It fetches new deliveries too, so keep that folder until no delivery waits in it",
			"holdmail pull: deliveries that stay at the relay because the ledger has forgotten their time, so they could be replays: %d", s.Forgotten)
	}
}

// neededAge returns a maximum age above maxAge that the oldest delivery at the relay does not reach within a day.
func neededAge(queue pull.RelayStatus, maxAge time.Duration) time.Duration {
	if queue.Oldest != nil {
		maxAge = max(maxAge, time.Since(time.UnixMilli(*queue.Oldest)))
	}
	return min(maxAge, longestTTL-24*time.Hour) + 24*time.Hour
}

func (h Computer) raiseMaxAge(to time.Duration) string {
	return fmt.Sprintf("set HOLDMAIL_PULL_MAX_AGE=%s in %s, and run %s", hookage.Text(to), h.Files.Settings, h.Restart)
}
