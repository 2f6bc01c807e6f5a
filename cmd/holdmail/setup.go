package main

import (
	"context"
	"errors"
	"os"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/backupcmd"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/datacmd"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/relaycmd"
)

// setup changes how systemd runs holdmail on this machine.
type setup struct {
	Data    string   `xor:"what" required:"" placeholder:"FOLDER" help:"Move the relay's mail to this folder, which may be on another disk."`
	Pull    string   `xor:"what" required:"" placeholder:"USER" help:"Run holdmail pull as a service for this user, or without a name for you. With sudo it is a service of the machine, which runs from boot."`
	HTTPS   string   `xor:"what" required:"" name:"https" placeholder:"DOMAIN" help:"Serve HTTPS for this domain, with a certificate from Let's Encrypt."`
	Close   []string `xor:"what" required:"" placeholder:"DID" help:"Keep mail only for these owners, by DID or by the name of a contact, and for owners who are already on the list."`
	Home    string   `xor:"what" required:"" placeholder:"CODE" help:"Accept webhooks for the home computer with this setup code, which holdmail pair prints there."`
	Backups string   `xor:"what" required:"" placeholder:"FOLDER" help:"Create an encrypted backup of the whole relay in this folder, now and every night."`
	Alerts  string   `xor:"what" required:"" placeholder:"URL" help:"Post the relay's problems to this URL, such as a topic of ntfy, and send a test now."`
	relaycmd.HTTPSFlags
	backupcmd.NightlyFlags
	cli.ServiceSettings
}

// Run makes the change, or returns an error and changes nothing.
func (s setup) Run(ctx context.Context) error {
	switch {
	case s.Backups == "" && s.NightlyFlags.Given():
		return errors.New("--keep, --recipient, --new-key, --same-disk and --service-dir can only be used with --backups")
	case s.HTTPS != "":
		return s.ServeHTTPS(ctx, s.Installation(), s.HTTPS)
	case s.HTTPSFlags != relaycmd.HTTPSFlags{}:
		return errors.New("--accept-terms, --email and --port can only be used with --https")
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
	if !installed.SystemdRuns() {
		return errors.New("this machine does not run systemd: set HOLDMAIL_DATA for the relay, and start holdmail pull yourself")
	}
	if os.Geteuid() != 0 && s.Pull == "" {
		return errors.New("run this as root (sudo)")
	}
	if s.Pull != "" {
		return homecmd.InstallPull(ctx, s.Pull)
	}
	return datacmd.MoveMail(ctx, s.Data, s.EnvFile)
}
