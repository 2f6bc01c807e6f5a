package main

import (
	"context"
	"errors"
	"os"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd"
)

// setup changes how systemd runs holdmail on this machine.
type setup struct {
	Data string `xor:"what" required:"" placeholder:"FOLDER" help:"Move the relay's mail to this folder, which may be on another disk."`
	Pull string `xor:"what" required:"" placeholder:"USER" help:"Run holdmail pull for this user from the start of the machine, not only while the user is logged in."`
	serviceSettings
}

// Run makes the change, or returns an error and changes nothing.
func (s setup) Run(ctx context.Context) error {
	if !cli.Exists(cli.SystemdRuns) {
		return errors.New("this machine does not run systemd: set HOLDMAIL_DATA for the relay, and start holdmail pull yourself")
	}
	if os.Geteuid() != 0 {
		return errors.New("run this as root (sudo)")
	}
	if s.Pull != "" {
		return homecmd.InstallPull(ctx, s.Pull)
	}
	return moveMail(ctx, s.Data, s.EnvFile)
}
