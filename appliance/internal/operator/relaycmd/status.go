package relaycmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/status"
)

// Status prints the status of a relay that runs on this machine.
type Status struct {
	relaycli.RelaySocket
	JSON  bool `name:"json" help:"Print one line of JSON."`
	Watch bool `help:"Print the status again every two seconds, until Ctrl-C."`
	Renew bool `help:"First renew the HTTPS certificate if its issuer advises that, or retry an order that has failed, and wait for the result."`
	Force bool `help:"With --renew, replace the certificate even if it is fresh."`
}

// watchInterval is the time between two snapshots.
const watchInterval = 2 * time.Second

// Run asks the relay once, or until ctx ends.
func (s Status) Run(ctx context.Context, version cli.Version) error {
	if s.Force && !s.Renew {
		return errors.New("--force needs --renew")
	}
	sockets := s.Sockets()
	first, renew := askStatus, renewal{force: s.Force}
	if s.Renew {
		first = renew.run
	}
	snapshot, err := relaycli.AskRelay(ctx, sockets, first)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	if err := s.print(snapshot, version); err != nil {
		return err
	}
	switch {
	case s.Watch:
		return s.watch(ctx, sockets, version)
	case s.Renew:
		return renew.report(os.Stderr, snapshot)
	default:
		return nil
	}
}

// watch prints the status repeatedly, until ctx ends.
func (s Status) watch(ctx context.Context, sockets []string, version cli.Version) error {
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		snapshot, err := relaycli.AskRelay(ctx, sockets, askStatus)
		if err != nil && ctx.Err() == nil {
			cli.Fail(err) // the relay may be restarting
		} else if err == nil {
			if err := s.print(snapshot, version); err != nil {
				return err
			}
		}
	}
}

// print prints a snapshot as JSON or as text. On a terminal, --watch replaces the previous text.
func (s Status) print(snapshot status.Snapshot, version cli.Version) error {
	if s.JSON {
		return json.NewEncoder(terminal.JSON(os.Stdout)).Encode(struct {
			status.Snapshot
			ForSenders string `json:"forSenders,omitempty"`
		}{snapshot, status.ForSenders(snapshot.Addresses).URL})
	}
	text := statusText(snapshot, installedVersion(snapshot.Replaced, version), cli.IsTerminal(os.Stdout))
	if s.Watch {
		text = separator() + text
	}
	_, err := fmt.Print(text)
	return err
}

// separator returns what --watch prints before each text: an empty line, or the codes that clear a terminal.
func separator() string {
	if !cli.IsTerminal(os.Stdout) {
		return "\n"
	}
	return "\x1b[H\x1b[2J"
}

// installedVersion returns the version of the program at path if path is this program, or "". It never
// runs the program at path, because the relay chooses the path and this command may run as root.
func installedVersion(path string, version cli.Version) string {
	if own, err := os.Executable(); err != nil || own != path {
		return ""
	}
	return string(version)
}

// askStatus is like control.Status, and adds whether the timer for backups is stopped.
func askStatus(ctx context.Context, socket string) (status.Snapshot, error) {
	s, err := control.Status(ctx, socket)
	checkBackupTimer(ctx, s.BackupUnit)
	return s, err
}

// checkBackupTimer marks an enabled timer as stopped if systemd says so. The relay cannot find that out: no file shows it,
// and its sandbox hides D-Bus.
func checkBackupTimer(ctx context.Context, unit *status.BackupUnit) {
	if unit == nil || !unit.Enabled || unit.Off != "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	timer, err := installed.SystemUnit("holdmail-backup.timer").Properties(ctx, "ActiveState", "Job")
	state := timer.Value("ActiveState")
	// A timer with a job waits for its start, for example until the clock is synchronised.
	if err == nil && timer.Value("Job") == "" && (state == "inactive" || state == "failed") {
		unit.Off = "stopped"
	}
}

// Page prints a link to the status page. It starts no browser, because other users of this machine
// can read the arguments of a program.
type Page struct{ relaycli.RelaySocket }

// Run makes the relay open the page.
func (p Page) Run(ctx context.Context) error {
	link, err := relaycli.AskRelay(ctx, p.Sockets(), control.NewLink)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	u, err := url.Parse(link.URL)
	if err != nil {
		return err
	}
	host, err := os.Hostname()
	if err != nil {
		host = "HOST"
	}
	if container.Networks() != nil && !filepath.IsAbs(link.Listen) {
		host, link.Listen = "HOST", u.Host
		p.warnUnlessPublished(ctx)
	}
	fmt.Printf("%s\n\nThe link works once, within ten minutes. To open it on another computer, run this there first:\n\n    ssh -L %s:%s %s\n",
		terminal.Line(link.URL), terminal.Line(u.Port()), terminal.Line(link.Listen), host)
	return nil
}

func (p Page) warnUnlessPublished(ctx context.Context) {
	const name = "HOLDMAIL_PAGE_HOST_PORT"
	running, _ := relaycli.AskRelay(ctx, p.Sockets(), control.InForce) // the relay has just answered
	for _, s := range running.Values {
		if s.Name == name && s.Value == "" {
			cli.Warn("the page is on the container's own loopback: to open it, publish 127.0.0.1:4238:4238 and set %s=4238 (docs/docker.md)", name)
		}
	}
}
