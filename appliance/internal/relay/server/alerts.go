package server

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/monitor/alert"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/problems"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/systemd"
)

// turnTime is how long after one relay's post the others on its Redis server do not post the same alert.
const turnTime = 30 * time.Minute

// alerts makes the checks of a relay, and posts their results if it has a URL.
type alerts struct {
	watcher *alert.Watcher
	run     func(context.Context) // runs the watcher's periodic checks
}

// SendTestAlert posts a test to c.AlertURL, by the way that a relay with these settings takes. It returns nil if the URL
// has accepted the test. The error does not contain the URL.
func SendTestAlert(ctx context.Context, c config.Config) error {
	if c.AlertURL == "" {
		return errors.New("HOLDMAIL_ALERT_URL is unset")
	}
	return alert.Test(ctx, alertOptions(c))
}

// alertOptions returns where alerts go, by which way, and under which name.
func alertOptions(c config.Config) alert.Options {
	o := alert.Options{AlertURL: c.AlertURL, HeartbeatURL: c.HeartbeatURL, Way: wayOut(c), Name: "holdmail relay"}
	if u, err := url.Parse(addresses.OutsideEndpoint(c)); err == nil && u.Host != "" {
		o.Name += " " + u.Host
	}
	if machine, err := os.Hostname(); err == nil && !o.Way.OnlyTor { // the name might tell who runs the onion service
		o.Name += " on " + machine
	}
	return o
}

// alertsFile returns the path of the file that records the posts, or "" if the engine keeps no files.
func alertsFile(c config.Config) string {
	if !engine.HasDataFolder(c) {
		return ""
	}
	return filepath.Join(c.DataFolder, "alerts.json")
}

// newAlerts builds the watcher. The collector of problems must exist already.
func (a *Appliance) newAlerts() alerts {
	o := alertOptions(a.config)
	o.Check = a.problems.Check
	o.Alive = a.canStoreMail
	o.Log = a.log
	o.StateFile = alertsFile(a.config)
	o.Inherit = failedStartFile(a.config)
	if peers := a.stores.Peers; peers != nil {
		o.TakeTurn = func(ctx context.Context, news string) bool {
			_, done, err := peers.TakeTurn(ctx, "alert "+news, turnTime, turnTime)
			return err != nil || !done // an alert too many is better than none
		}
	}
	w := alert.New(o)
	return alerts{watcher: w, run: w.Run}
}

// canStoreMail tests whether the store accepts mail, at least for the mailboxes that are in use.
func (a *Appliance) canStoreMail(ctx context.Context) bool {
	if a.stores.Probe(ctx) != nil {
		return false
	}
	ready, _ := hang.Unless(a.stores.Stalled(), func() bool {
		err := a.stores.Mailbox.Ready(ctx)
		return err == nil || errors.Is(err, storage.ErrFullForNewOwners) || errors.Is(err, storage.ErrPartlyDamaged)
	})
	return ready
}

// lateDevices is how long after the start of the machine its disks and addresses may still be missing.
const lateDevices = 2 * time.Minute

// AlertFailedStart posts to c.AlertURL that the relay with these settings does not start, once for each cause. The next relay
// that runs posts the end. Of invalid settings, c needs only those that could be read.
//
// It usually returns cause at once, so that the program can end and be restarted. If that would repeat or lose the alert, it
// calls start again at intervals, and returns the last result. start may be nil.
func AlertFailedStart(ctx context.Context, c config.Config, log *slog.Logger, cause error, start func() error) error {
	return failedStart{config: c, log: log, uptime: clock.System{}.Elapsed, pause: 10 * time.Second}.run(ctx, cause, start)
}

// failedStart reports the starts of one process.
type failedStart struct {
	config config.Config
	log    *slog.Logger
	uptime func() time.Duration // returns the time since the machine started
	pause  time.Duration        // the time between two tries
}

func (f failedStart) run(ctx context.Context, cause error, start func() error) error {
	if f.config.AlertURL == "" || f.uptime() < lateDevices && !needsOwner(cause) || isRunning(ctx, f.config) {
		return cause
	}
	o := f.options()
	o.Check = func(context.Context, time.Time, bool) alert.Result {
		return alert.Result{Problems: []alert.Problem{cannotStart(cause, f.config.Installation)}, Partial: true}
	}
	w := alert.New(o)
	for cause != nil {
		posted := w.Once(ctx, time.Now()) == nil
		stay := posted && !w.Remembers()
		if needsOwner(cause) && systemd.Managed() { // no restart follows, and the network may still be missing
			stay = !posted && f.uptime() < problems.SettleTime
		}
		if !stay || start == nil {
			break
		}
		f.log.Warn("the relay cannot start, and tries again", "cause", cause)
		if times.Sleep(ctx, f.pause) != nil {
			return cause
		}
		cause = start()
	}
	return cause
}

// options returns those of the relay's own alerts, with a state file that can be written if there is any.
func (f failedStart) options() alert.Options {
	c := f.config
	o := alertOptions(c)
	o.HeartbeatURL = "" // a relay that cannot start must not look alive
	o.Log = f.log
	if hasMistypedOnion(c) { // The mistake must not make the relay reveal its IP address.
		o.Way.OnlyTor = true
		o.Name = "holdmail relay"
	}
	o.StateFile = alertsFile(c)
	o.Inherit = failedStartFile(c)
	writable := o.StateFile != "" && unix.Access(c.DataFolder, unix.W_OK) == nil
	if !writable && c.StateFolder != "" && durable.MakeFolder(c.StateFolder) == nil {
		o.StateFile = failedStartFile(c)
		o.Inherit = ""
	}
	return o
}

// hasMistypedOnion reports whether a setting that was probably meant to be an onion address is not valid. Invalid settings
// keep their texts in c.
func hasMistypedOnion(c config.Config) bool {
	return c.OnionName != "" && !onion.Valid(c.OnionName) ||
		strings.Contains(strings.ToLower(c.PublicURL), "onion") && config.CheckEntered("HOLDMAIL_PUBLIC_URL", c.PublicURL) != nil
}

// isRunning reports whether another process is the relay with these settings.
func isRunning(ctx context.Context, c config.Config) bool {
	_, err := control.InForce(ctx, c.ControlSocket)
	return err == nil
}

// needsOwner reports whether another start cannot help.
func needsOwner(cause error) bool {
	_, refused := errors.AsType[*bolt.Refusal](cause)
	return refused || errors.Is(cause, config.ErrInvalid)
}

// failedStartFile returns the path of the file that records the post if the data folder cannot, or "".
func failedStartFile(c config.Config) string {
	if c.StateFolder == "" {
		return ""
	}
	return filepath.Join(c.StateFolder, "failed-start.json")
}

func cannotStart(cause error, how status.Installation) alert.Problem {
	p := status.Problem{
		Kind: string(problemkind.CannotStart), Subject: rootOf(cause),
		Text: "the relay cannot start: " + cause.Error(), Remedy: "run " + how.Command("doctor") + " on its machine",
	}
	if errors.Is(cause, config.ErrInvalid) { // the error may quote a secret
		p.Subject = "settings"
		p.Text = "the relay cannot start: its settings are wrong"
	}
	return alert.Problem{Problem: p, Key: problemkind.CannotStart.KeyAbout(p.Subject)}
}

// rootOf returns the text of the innermost error, without the numbers that may change from one start to the next.
func rootOf(err error) string {
	switch wrapper := err.(type) {
	case interface{ Unwrap() []error }:
		return rootOf(wrapper.Unwrap()[0])
	case interface{ Unwrap() error }:
		if inner := wrapper.Unwrap(); inner != nil {
			return rootOf(inner)
		}
	}
	return strings.Join(strings.FieldsFunc(err.Error(), unicode.IsDigit), "")
}
