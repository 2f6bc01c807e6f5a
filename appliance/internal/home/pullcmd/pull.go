// Package pullcmd has the command pull, and the checks of it that doctor home and its alerts share.
//
// It changes no hook.
package pullcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/heappace"
	"github.com/holdmail/holdmail/appliance/internal/base/orphans"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// Pull passes webhook deliveries from a relay to programs on this computer.
type Pull struct {
	home.Flags
	targetFlags
	Timeout   timeLimit     `placeholder:"DURATION" env:"HOLDMAIL_PULL_TIMEOUT" help:"How long a program may take for one request, unless its hook has a --timeout. The default is 1h for a script, and 60s for a URL or a hook with --max-age."`
	TryFor    retryTime     `placeholder:"DURATION" env:"HOLDMAIL_PULL_TRY_FOR" help:"How long to retry a delivery while its program fails, or answers with a status such as 404 or 500; the default is 3d for a URL, and 1h for a script, a test or a stray request. An outage does not count. After that the delivery stays in the log for holdmail hook replay. 0 means no retries."`
	LogMax    flagtype.Size `placeholder:"SIZE" default:"256mb" env:"HOLDMAIL_PULL_LOG_MAX" help:"Maximum size of the log of deliveries; the default is ${default}. Deliveries that have failed are removed last, and those that wait for a program never."`
	LogDays   logAge        `placeholder:"DAYS" env:"HOLDMAIL_PULL_LOG_DAYS" help:"How long a delivery stays in the log, in days or as a duration; the default is 7, and no limit for a failure that you may want to replay."`
	LedgerMax flagtype.Size `placeholder:"SIZE" default:"32mb" env:"HOLDMAIL_PULL_LEDGER_MAX" help:"Maximum size of the ledger, which remembers the deliveries that a program has had, so that none runs twice. Each takes about 130 bytes; the default is ${default}."`
	alertFlags
	Once    bool `help:"Fetch what waits at the relay, pass it to the programs, and exit."`
	Offline bool `hidden:"" help:"Only hand over what waits on this computer."`

	only []uint64 // is as in pull.Pull
}

// timeLimit is the value of --timeout. It is 0 only if the owner has not set it.
type timeLimit flagtype.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *timeLimit) UnmarshalText(text []byte) error {
	if err := (*flagtype.Duration)(l).UnmarshalText(text); err != nil || *l > 0 {
		return err
	}
	return errors.New("want a duration above 0, such as 60s")
}

// retryTime is the value of --try-for.
type retryTime struct {
	limit flagtype.Duration
	given bool
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *retryTime) UnmarshalText(text []byte) error {
	r.given = true
	return r.limit.UnmarshalText(text)
}

// limits returns the values of TryFor and TryURLsFor for a pull.Pull.
func (r retryTime) limits() (all, urls time.Duration) {
	if r.given {
		return time.Duration(r.limit), 0
	}
	return time.Hour, 3 * 24 * time.Hour
}

// logAge is the value of --log-days. An m that may mean months counts as months, so that a service with that setting starts.
type logAge struct {
	days      flagtype.Days
	given     bool
	ambiguous error // why the command line may not have the value
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *logAge) UnmarshalText(text []byte) error {
	age, ambiguous := spelling.UnambiguousAge(string(text))
	a.given, a.ambiguous = true, ambiguous
	return a.days.UnmarshalText([]byte(age))
}

// limits returns the values of LogAge and KeepOwed for the journal.
func (a logAge) limits() (age time.Duration, keepOwed bool) {
	return cmp.Or(time.Duration(a.days), 7*24*time.Hour), !a.given
}

func (c Pull) Validate() error {
	switch {
	case c.Relay == "":
		return c.ErrNoRelay()
	case c.LogMax < 1<<20:
		return errors.New("--log-max: want at least 1048576 bytes")
	case c.LogDays.ambiguous != nil && c.Typed(settings.LogDaysVariable):
		return fmt.Errorf("--log-days: %w", c.LogDays.ambiguous)
	case c.LogDays.given && (c.LogDays.days <= 0 || c.LogDays.days > flagtype.Days(3650*24*time.Hour)):
		return errors.New("--log-days: want a duration above 0 and up to 3650 days")
	case c.LedgerMax < 64<<10:
		return errors.New("--ledger-max: want at least 65536 bytes")
	}
	return c.alertFlags.check()
}

// Replay is Run for the deliveries with these numbers. c must have Once and Offline.
func (c Pull) Replay(ctx context.Context, numbers []uint64) error {
	c.only = numbers
	return c.Run(ctx)
}

// Run passes on deliveries until ctx ends.
func (c Pull) Run(ctx context.Context) error {
	log := cli.NewLog(config.Config{LogFormat: "auto"}, os.Stderr, os.Getenv("JOURNAL_STREAM"))
	computer, err := c.Open()
	if err != nil {
		return err
	}
	if err := c.Claim(computer.KeyFile, log); err != nil {
		_ = service.NotifyStatus(err.Error()) // the log has the reason, too
		return err
	}
	targets, err := c.newTargets()
	if err != nil {
		return err
	}
	j, err := c.awaitJournal(ctx, computer, log)
	if errors.Is(err, errStopped) {
		return nil
	}
	if err != nil {
		return err
	}
	if release, err := deliverylog.ShowVersion(computer.State, c.ExactVersion()); err != nil {
		log.Warn("commands can learn the version of this pull only from its socket", "cause", err)
	} else {
		defer release()
	}
	if hooks, err := hookfile.Read(computer.Hooks); err == nil { // Run reports the error
		hookfile.Warn(computer.Hooks, hooks)
	}
	p := pull.New(computer.Relay, computer.Key, nil, j, log)
	p.Targets, p.DefaultTarget = targets.handler, targets.usual
	p.Once, p.Only, p.SenderKeys = c.Once, c.only, filepath.Join(computer.State, senderKeysName)
	p.TryFor, p.TryURLsFor = c.TryFor.limits()
	if c.Offline {
		p.Relay = nil
	} else { // the heap is so small that Go would collect it after every few deliveries
		heappace.Pace{Percent: 100, ExtraBytes: 1 << 20}.Keep(ctx)
	}
	report := c.report(computer, p, log)
	p.Hooks = func() ([]pull.Hook, error) {
		hooks, err := hookfile.Read(computer.Hooks)
		report.readHooks(err)
		return hooks, err
	}
	defer collectOrphans()()
	stop := c.show(ctx, p, computer, report, log)
	defer showRunning(computer.State)()
	finishAlerts := c.alert(ctx, computer, targets.usual, report, log)
	if !c.Once {
		log.Info("pulling deliveries", "relay", c.Relay, "key", computer.Key.Setup().KeyID(), "to", targets.String())
		notifyReady(log)
	}
	err = p.Run(ctx)
	stop()
	finishAlerts(err)
	return cmp.Or(err, j.Close())
}

func notifyReady(log *slog.Logger) {
	if err := service.NotifyReady(); err != nil {
		log.Warn("the service manager cannot be notified", "cause", err)
	}
}

// errStopped means that pull was told to stop while it waited for the journal.
var errStopped = errors.New("stopped")

// commandWait is how long pull waits for a process that has the journal and no socket, such as hook log.
const commandWait = 30 * time.Second

// awaitJournal opens the journal. If another process has it, it may wait for the end of that.
func (c Pull) awaitJournal(ctx context.Context, computer home.Computer, log *slog.Logger) (*journal.Journal, error) {
	for began, waited := time.Now(), ""; ; {
		j, err := c.openJournal(computer) // waits a second
		if !errors.Is(err, journal.ErrInUse) {
			return j, err
		}
		other := c.worthWaitingFor(computer.State)
		switch {
		case ctx.Err() != nil:
			return nil, errStopped
		case waited != "": // a replay changes the status before it closes the journal
			began = time.Now()
		case other != "":
			log.Info("waiting for the end of " + other)
			if !c.Once { // the wait may be longer than the service manager allows for a start
				_ = service.NotifyStatus("waiting for the end of " + other) // notifyReady logs the same error
				notifyReady(log)
			}
		case isRunning(computer.State), time.Since(began) > commandWait:
			return nil, fmt.Errorf("only one pull can run at a time, and one is running already, perhaps as a service: %w", err)
		}
		waited = other
	}
}

// senderKeysName is the file in the state folder that keeps the public keys of senders.
const senderKeysName = "pull-sender-keys.json"

// lockName is the file in the state folder that a pull locks if it has no socket, such as when the path is too long for one.
const lockName = "pull.lock"

// showRunning makes isRunning true until release is called. If that fails, a second pull only takes longer to exit.
func showRunning(state string) (release func()) {
	if localserver.Listens(filepath.Join(state, settings.SocketName)) {
		return func() {}
	}
	f, err := durable.OpenFile(filepath.Join(state, lockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return func() {}
	}
	_ = filelock.Try(f, filelock.Exclusive)
	return func() { f.Close() }
}

// isRunning reports whether a pull uses a state folder. The lock of the journal does not show that, since commands take it too.
func isRunning(state string) bool {
	if localserver.Listens(filepath.Join(state, settings.SocketName)) {
		return true
	}
	f, err := durable.OpenFile(filepath.Join(state, lockName), os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(filelock.Try(f, filelock.Shared), filelock.ErrBusy)
}

// worthWaitingFor names the pull that has the journal if this one is to wait for its end, and returns "" otherwise. One
// holdmail pull --once does not wait for another, so that the runs of a timer cannot pile up.
func (c Pull) worthWaitingFor(state string) string {
	if c.Once && c.Offline && c.only == nil {
		return ""
	}
	if IsReplaying(state) {
		return "a replay"
	}
	if last, _ := home.ReadStatus(filepath.Join(state, settings.StatusName)); !c.Once && last != nil && last.Started.IsZero() {
		return "a replay, or of holdmail pull --once"
	}
	return ""
}

func (c Pull) openJournal(computer home.Computer) (*journal.Journal, error) {
	if err := durable.MakeFolder(computer.State); err != nil {
		return nil, err
	}
	limits := journal.Limits{LedgerBytes: int64(c.LedgerMax), LogBytes: int64(c.LogMax), MaxAge: time.Duration(c.MaxAge)}
	limits.LogAge, limits.KeepOwed = c.LogDays.limits()
	if c.Offline { // it adds no delivery, and the pull that has filled the journal may have had other flags
		limits.LedgerBytes, limits.LogBytes, limits.LogAge = math.MaxInt64, math.MaxInt64, math.MaxInt64
	}
	return journal.Open(filepath.Join(computer.State, settings.JournalName), computer.Key, limits)
}

// CheckStart takes the first steps of Run, without a connection. It warns of files that a service may be denied.
func (c Pull) CheckStart() error {
	computer, err := c.Open()
	if err != nil {
		return err
	}
	if err := c.Claim(computer.KeyFile, slog.Default()); err != nil {
		return err
	}
	targets, err := c.newTargets()
	if err != nil {
		return err
	}
	for _, f := range accessHints(computer, targets.usual) {
		cli.Warn("%s: %s", f.Text, f.Hint)
	}
	_, err = hookfile.Read(computer.Hooks)
	return err
}

// collectOrphans reaps the processes that programs leave behind, until stop is called, if this is process 1. They would
// stay as zombies otherwise. Meanwhile the caller must start no process of its own, whose exit code could get lost.
func collectOrphans() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var g sync.WaitGroup
	if os.Getpid() == 1 {
		g.Go(func() { orphans.Collect(ctx) })
	}
	return func() { cancel(); g.Wait() }
}
