package pullcmd

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const alertsName = "pull-alerts.json"

// alert posts what doctor home finds while pull runs. The caller calls finish with the result of the run. A pull that
// has run once, or has failed, checks then.
func (c Pull) alert(ctx context.Context, computer home.Computer, target string, report *statusReport, log *slog.Logger) (finish func(error)) {
	if c.AlertURL == "" || c.Offline {
		return func(error) {}
	}
	host, _ := os.Hostname() // the name is only a help
	w := homedoctor.Watch{
		AlertURL: c.AlertURL, TorProxy: c.SocksProxy(), OnlyTor: c.SocksProxy() != "" || cli.IsOnion(c.Relay),
		FindTor: cli.IsOnion(c.Relay), Proxy: http.ProxyFromEnvironment,
		StateFile: filepath.Join(computer.State, alertsName), Name: "holdmail pull on " + cmp.Or(host, "a home computer"),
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
