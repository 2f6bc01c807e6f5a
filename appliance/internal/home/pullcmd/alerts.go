package pullcmd

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const alertsName = "pull-alerts.json"

// alertFlags say where pull reports its state.
type alertFlags struct {
	AlertURL     string `placeholder:"URL" env:"HOLDMAIL_ALERT_URL" help:"URL that gets a POST for each problem that holdmail doctor home finds, such as an ntfy topic. Keep this URL secret."`
	HeartbeatURL string `placeholder:"URL" env:"HOLDMAIL_PULL_HEARTBEAT_URL" help:"URL that gets a GET every five minutes while pull can fetch, such as a check of Healthchecks. Do not use the relay's."`
	AlertSocks   string `placeholder:"HOST:PORT" env:"HOLDMAIL_PULL_ALERT_SOCKS" help:"SOCKS5 proxy for alerts and heartbeats that leave your network; the default is the proxy for calls to the relay."`
}

func (f alertFlags) check() error {
	if err := settings.CheckAlertURL(f.AlertURL); err != nil {
		return fmt.Errorf("--alert-url: %w", err)
	}
	if err := settings.CheckAlertURL(f.HeartbeatURL); err != nil {
		return fmt.Errorf("--heartbeat-url: %w", err)
	}
	if err := settings.CheckSocks(f.AlertSocks); err != nil && f.AlertSocks != "" {
		return fmt.Errorf("--alert-socks: %w", err)
	}
	return nil
}

// alert posts what doctor home finds while pull runs, and sends the heartbeats. The caller calls finish with the result of the run. A pull that
// has run once, or has failed, checks then.
func (c Pull) alert(ctx context.Context, computer home.Computer, target string, report *statusReport, log *slog.Logger) (finish func(error)) {
	if c.AlertURL+c.HeartbeatURL == "" || c.Offline {
		return func(error) {}
	}
	name, proxy := "holdmail pull", cmp.Or(c.AlertSocks, c.SocksProxy())
	if host, err := os.Hostname(); err == nil && c.AlertSocks == "" { // the name might tell who runs the onion service
		name += " on " + host
	}
	w := homedoctor.Watch{
		AlertURL: c.AlertURL, HeartbeatURL: c.HeartbeatURL, Alive: report.isFetching,
		TorProxy: proxy, OnlyTor: proxy != "" || cli.IsOnion(c.Relay),
		FindTor: cli.IsOnion(c.Relay), Proxy: http.ProxyFromEnvironment,
		StateFile: filepath.Join(computer.State, alertsName), Name: name,
		Check: c.alertCheck(computer, target, report), Posted: report.posted, Log: log,
	}
	watching, cancel := context.WithCancel(ctx)
	var g sync.WaitGroup
	if !c.Once {
		g.Go(func() { w.Run(watching) })
	}
	return func(err error) {
		cancel()
		g.Wait()
		if ctx.Err() == nil && (c.Once || err != nil) {
			report.ended()
			_ = w.Once(ctx) // the log and the status have the error, and the deliveries do not depend on it
		}
	}
}

// alertCheck returns the checks of doctor home, with the status and the journal of this process.
func (c Pull) alertCheck(computer home.Computer, target string, report *statusReport) func(context.Context) []doctor.Finding {
	h := toCheck(c.Flags, computer, target)
	h.Files.Settings, _ = c.SettingsFile() // as in the status
	h.Pull = withSearchPath(c.Settings, report.status)
	log := &history.Log{Journal: report.journal, Hooks: h.Hooks}
	h.Log = func(_ context.Context, use func(homedoctor.Deliveries) error) error { return use(log) }
	h.Failed = func(ctx context.Context, each func(journal.Entry)) error {
		if usage := report.journal.Usage(); usage.Failed+usage.Waiting == 0 {
			return nil
		}
		return eachFailed(ctx, log, each)
	}
	check := homedoctor.Alerts(h)
	return func(ctx context.Context) []doctor.Finding {
		found := readDismissed(computer.State).Apply(check(ctx))
		if len(c.Problems()) > 0 { // their texts may quote a secret
			found = append(found, doctor.Finding{Text: "the settings of holdmail pull have mistakes", Do: "run holdmail doctor home, which lists them"})
		}
		return found
	}
}

// isFetching reports whether the relay has answered lately, and pull takes its deliveries. A poll takes half a minute.
func (r *statusReport) isFetching(context.Context) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest.Trouble == "" && time.Since(r.latest.Polled) < 2*time.Minute
}
