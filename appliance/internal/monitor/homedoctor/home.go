package homedoctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

const (
	dialTimeout = 5 * time.Second
	// stoppedAfter is the age of the last status of a pull at which it is not running.
	stoppedAfter = 10 * time.Minute
)

// Computer has what Check checks.
type Computer struct {
	Key     seal.Key
	Relay   *pull.Relay
	Hooks   func() ([]pull.Hook, error)
	Pull    func() (*PullStatus, error) // returns nil if holdmail pull has never run
	Target  string                      // the default target of the hooks, in a form that target.Check accepts; may be empty
	Files   Files
	Restart string // command that restarts the service of holdmail pull
	Pairing error  // why holdmail pull may not use the key on this computer, or nil
	// Installation is how the relay is installed, if it is on this machine.
	Installation status.Installation
	// MaxAge is the maximum age of a delivery in the settings. 0 means a week.
	MaxAge time.Duration
	// Secrets returns an error if a hook that names its sender has no good secrets. It may be nil.
	Secrets func(pull.Hook) error
	// Failed calls each for the deliveries in the log that were refused or set aside, or are failing now, oldest first.
	// It should list them with history.Selection.Owed. It may be nil.
	Failed func(ctx context.Context, each func(journal.Entry)) error
	// Log calls use with the log, if there is one, and perhaps again if pull starts or stops meanwhile. It may be nil.
	Log func(ctx context.Context, use func(Deliveries) error) error
}

// Files has the paths of a home computer's files.
type Files struct {
	Settings, Key, Hooks, Status string
	Overridden                   []string // variables that the environment or a flag sets, and not the settings file
}

// Check checks why webhook deliveries do not arrive at this computer. Each problem names the
// file that it is in, or its hook and the command that mends it.
func Check(ctx context.Context, h Computer) []doctor.Finding {
	f, _ := checkHome(ctx, h)
	f.filters(ctx, h)
	f.challenges(ctx, h)
	return f.Findings
}

// homeResults are the results of checks that explain other findings.
type homeResults struct {
	relay     error
	badTarget bool
	pull      PullStatus
	// unreachable has the keys of the problems that say that pull cannot reach a program.
	unreachable []string
}

func checkHome(ctx context.Context, h Computer) (f findings, seen homeResults) {
	f.settings(h.Files)
	if h.Pairing != nil {
		f.Wrong(problemkind.HomeSetup, "if this computer replaces that one, stop holdmail pull there, and run holdmail pair --adopt here", "%v", h.Pairing).About("pairing")
	}
	f.hooks(h)
	queue, losses, err := f.relay(ctx, h)
	before := len(f.Findings)
	f.targets(ctx, h)
	seen.relay = err
	seen.badTarget = slices.ContainsFunc(f.Findings[before:], doctor.Finding.Wrong)
	ofPull := len(f.Findings)
	seen.pull = f.pull(h)
	failed := f.readFailed(ctx, h)
	seen.unreachable = f.failing(h, seen.pull, failed)
	f.age(h, queue, seen.pull)
	f.failed(ctx, h, failed)
	f.evicted(h, failed)
	f.lostAtRelay(h, losses)
	f.homeAlerts(h, seen.pull)
	adviseOnRoutes(f.Findings[ofPull:], noRouteAdvice)
	explainTarget(f.Findings)
	return f, seen
}

// ifNoRoute returns advice if a call of this process has found no route to its host, and otherwise "".
func ifNoRoute(err error, advice string) string {
	if errors.Is(err, syscall.EHOSTUNREACH) {
		return advice
	}
	return ""
}

// adviseOnRoutes is like ifNoRoute for the problems that pull has recorded. It goes by the words, because the status and the
// log of pull have no more, and a service may be denied what this command is allowed.
func adviseOnRoutes(f []doctor.Finding, advice string) {
	for i, p := range f {
		if p.Wrong() && strings.Contains(p.Text, "no route to host") {
			f[i].Do += advice
		}
	}
}

func (f *findings) settings(files Files) {
	own := strings.Join(files.Overridden, ", ")
	switch _, err := os.Stat(files.Settings); {
	case own == "":
		f.OK("the settings are in %s", files.Settings)
	case errors.Is(err, fs.ErrNotExist):
		f.Hint("these settings come from flags or from the environment, which a service does not get: write them into that file before you run holdmail setup --pull",
			"the settings are this command's own %s; %s does not exist", own, files.Settings)
	default:
		f.OK("the settings are in %s, except for this command's own %s", files.Settings, own)
	}
}

func (f *findings) hooks(h Computer) {
	hooks, err := h.Hooks()
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		f.Wrong(problemkind.HomeSetup, "correct "+h.Files.Hooks, "%v", err).About("hooks")
	case len(hooks) == 0:
		f.Wrong(problemkind.NoHooks, "create a hook with holdmail hook new NAME"+toTarget, "this computer has no hooks in %s", h.Files.Hooks)
	default:
		f.OK("hooks: %d", len(hooks))
	}
	for _, hook := range hooks {
		if hook.Verify == "" || h.Secrets == nil {
			continue
		}
		if err := h.Secrets(hook); err != nil {
			f.Wrong(problemkind.HookSecret, "run holdmail hook secret "+hook.Name, "the secret of the hook %s: %v", hook.Name, err).About(hook.Name)
		}
	}
}

// errNoRelay means that a server has answered with JSON that names no key.
var errNoRelay = errors.New("the answer does not come from a relay")

// relay checks that the relay answers, seals for this computer, and has space. It returns the relay's status,
// which is empty without an answer, the losses there, and the error that it has reported.
func (f *findings) relay(ctx context.Context, h Computer) (pull.RelayStatus, pull.Losses, error) {
	hooks, _ := h.Hooks() // an error is reported already
	s, losses, err := h.Relay.Losses(ctx, hooks)
	if err == nil && s.KeyID == "" {
		err = errNoRelay
	}
	if err == nil {
		err = s.CheckKey(h.Key)
	}
	if err != nil { // the figures may be those of another server, or for another computer
		s, losses = pull.RelayStatus{}, pull.Losses{}
	}
	address := "HOLDMAIL_PULL_RELAY in " + h.Files.Settings
	switch {
	case errors.Is(err, pull.ErrToken), errors.Is(err, pull.ErrOtherKey), errors.Is(err, pull.ErrNoWebhooks):
		f.Wrong(problemkind.HomeSetup, "tell the relay about this computer: holdmail pair --show prints the setup code for "+h.Files.Key+
			". Run "+h.Installation.Command("setup --home CODE")+" at the relay, or set CONCH_RELAY_SETUP=CODE if the relay is in a container. If you meant another relay, correct "+address,
			"%v", err).About("setup code")
	case err != nil:
		f.Wrong(problemkind.HomeSetup, doctor.CallAdvice(err, address)+ifNoRoute(err, noRouteAdvice), "%v", err).About("relay")
	default:
		f.room(h, s)
	}
	return s, losses, err
}

func (f *findings) room(h Computer, s pull.RelayStatus) {
	if doctor.IsNearlyFull(s.Depth, s.Max) || doctor.IsNearlyFull(s.Bytes, s.MaxBytes) {
		f.Wrong(problemkind.RelayNearlyFull, "start holdmail pull, which fetches them: "+h.start(), "the relay is nearly full and will soon refuse senders; deliveries waiting there: %d (%d bytes)", s.Depth, s.Bytes)
		return
	}
	f.OK("the relay answers and seals for this computer; deliveries waiting there: %d (%d bytes)", s.Depth, s.Bytes)
}

// resendAndDismiss ends the remedies for requests that only their senders still have.
const resendAndDismiss = "; then ask the sender to resend them, and clear this with holdmail doctor --dismiss"

// lostAtRelay reports the requests that have not come home from the relay, or soon will not.
func (f *findings) lostAtRelay(h Computer, losses pull.Losses) {
	if e := losses.Expiring; e.Count > 0 {
		left := time.Duration(min(max(e.SecondsLeft, 0), int64(longestTTL.Seconds()))) * time.Second
		f.Wrong(problemkind.HookExpiring, "correct any problems above; then fetch them: "+h.start(), "deliveries that will soon expire at the relay: %d; the first in %s", e.Count, left)
	}
	for _, e := range losses.Expired {
		f.Wrong(problemkind.HookExpired, "run holdmail pull more often, or raise HOLDMAIL_HOOK_TTL at the relay and HOLDMAIL_PULL_MAX_AGE in "+h.Files.Settings+resendAndDismiss,
			"hook %s: deliveries that expired at the relay before they were fetched: %d; the last at %s",
			e.Hook, e.Count, e.Last.Local().Format(time.DateTime)).About(e.Hook).Counting(e.Count).LastAt(e.Last)
	}
	for _, t := range losses.TurnedAway {
		f.Wrong(problemkind.HookRefused, turnedAwayAdvice(t.Status)+resendAndDismiss, "hook %s: requests that the relay refused with %d, because %s: %d; the last at %s",
			t.Hook, t.Status, t.Reason(), t.Count, t.Last.Local().Format(time.DateTime)).About(fmt.Sprint(t.Hook, " ", t.Status)).Counting(t.Count).LastAt(t.Last)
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
