// Package setupcmd is the command setup on Linux. It chooses the package that makes a change, and brings the drop-ins of
// earlier releases up to date in an upgrade.
package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/operator/backupcmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/datacmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/guide"
	"github.com/holdmail/holdmail/appliance/internal/operator/localpull"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycmd"
	"github.com/holdmail/holdmail/appliance/status"
)

// Setup changes how systemd runs holdmail on this machine.
type Setup struct {
	Data    string   `xor:"what" placeholder:"FOLDER" help:"Move the relay's mail to this folder, which may be on another disk."`
	Pull    string   `xor:"what" placeholder:"USER" help:"Run holdmail pull as a service for this user, or without a name for you. With sudo it is a service of the machine, which runs from boot."`
	HTTPS   string   `xor:"what" name:"https" placeholder:"DOMAIN" help:"Serve HTTPS for this domain, with a certificate from Let's Encrypt."`
	Close   []string `xor:"what" placeholder:"DID" did:"" help:"Close the relay: keep mail only for the owners on its list, and add these to the list. Each is a DID or the name of a contact."`
	Home    string   `xor:"what" placeholder:"CODE" help:"Accept webhooks for the home computer with this setup code, which holdmail pair prints there."`
	Backups string   `xor:"what" placeholder:"FOLDER" help:"Create an encrypted backup of the whole relay in this folder, now and every night."`
	Alerts  string   `xor:"what" placeholder:"URL" help:"Post the relay's problems to this URL, such as a topic of ntfy, and send a test now."`
	relaycmd.HTTPSFlags
	backupcmd.NightlyFlags
	relaycli.ServiceSettings
}

// Run makes the change that the flags name. Without such a flag, it asks on the terminal.
func (s Setup) Run(ctx context.Context, line *kong.Context) error {
	if slices.ContainsFunc(line.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name != "env-file" }) {
		return s.change(ctx)
	}
	if cli.IsTerminal(os.Stdin) && cli.IsTerminal(os.Stdout) {
		s.shareAlerts(ctx, service.Caller())
		return guide.Run(ctx, s.ServiceSettings)
	}
	line.Stdout = os.Stderr
	if err := line.PrintUsage(false); err != nil {
		return err
	}
	return errors.New("the questions need a terminal, so nothing was changed: run this in a terminal, or give one of the flags above")
}

// change makes the change, or returns an error and changes nothing.
func (s Setup) change(ctx context.Context) error {
	switch {
	case s.Backups == "" && s.NightlyFlags.Given():
		return errors.New("--keep, --recipient, --new-key, --same-disk and --service-dir can only be used with --backups")
	case s.HTTPS != "":
		return s.ServeHTTPS(ctx, s.Installation(), s.HTTPS)
	case s.HTTPSFlags != relaycmd.HTTPSFlags{}:
		return errors.New("--accept-terms, --email, --port and --give-up can only be used with --https")
	case s.Installation().How() == status.Container && cmp.Or(s.Backups, s.Data, s.Pull) != "":
		return errors.New("a container cannot set this up itself: docs/docker.md shows how the host makes backups, moves the mail, and runs holdmail pull")
	case s.Backups != "":
		return s.SetUpBackups(ctx, s.ServiceSettings, s.Backups)
	case s.Close != nil:
		return relaycmd.CloseRelay(ctx, s.Installation(), s.Close)
	case s.Home != "":
		return relaycmd.AddHome(ctx, s.Installation(), s.Home)
	case s.Alerts != "":
		return relaycmd.SetUpAlerts(ctx, s.Installation(), s.Alerts)
	case s.Data == "" && s.Pull == "":
		return errors.New("the value of the flag is empty: see holdmail setup --help")
	}
	if err := s.Candidates().CheckTakenOver(); err != nil && s.Data != "" {
		return err
	}
	switch {
	case s.Pull != "" && !installed.SystemdRuns():
		return fmt.Errorf("the service needs systemd, which this machine does not run: run %s in another terminal, and leave it running", service.StartCommand())
	case s.Pull != "":
		s.shareAlerts(ctx, s.Pull)
		return service.Install(ctx, s.Pull)
	case !installed.SystemdRuns():
		return errors.New("this machine does not run systemd: stop the relay, move its data folder, and set HOLDMAIL_DATA to the new place")
	case os.Geteuid() != 0:
		return errors.New("run this as root (sudo)")
	}
	return datacmd.MoveMail(ctx, s.Data, s.EnvFile)
}

// shareAlerts gives a user's pull the URL for alerts of the relay on this machine, if the caller may read its settings.
func (s Setup) shareAlerts(ctx context.Context, user string) {
	if relay, err := s.Installation().WithoutCallerEnv().Load(); err == nil {
		localpull.ShareAlerts(ctx, user, relay.Config, relay.Config)
	}
}
