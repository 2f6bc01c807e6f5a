package setupcmd

import (
	"context"
	"errors"
	"regexp"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/backupcmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/datacmd"
)

// UpdateFlag is the argument with which install.sh and the Debian package call UpdateService. The help omits it.
const UpdateFlag = "--update-drop-ins"

// UpdateService creates the user of the service, brings up to date what earlier releases have installed, and returns the
// exit code. The caller makes systemd read the drop-ins.
func UpdateService(ctx context.Context) (code int) {
	if err := errors.Join(updateDropIns(ctx), datacmd.UseSystemUser(ctx)); err != nil {
		cli.Warn("%v", err)
		return 1
	}
	return 0
}

func updateDropIns(ctx context.Context) error {
	return errors.Join(datacmd.UpdateDropIn(ctx), backupcmd.UpdateDropIn(ctx), updateTorDropIn())
}

// updateTorDropIn replaces the drop-in of release 1, with which root follows a link in the relay's folder.
func updateTorDropIn() error {
	service := installed.SystemUnit("holdmail")
	old, err := service.ReadDropIn(installed.TorDropIn)
	if err != nil {
		return err
	}
	first := regexp.MustCompile(`^(# By holdmail tor .*\n\[Service]\nExecStartPost=-\+chgrp) (\w.*\n)$`)
	return service.UpdateDropIn(installed.TorDropIn, first.ReplaceAllString(old, "$1 --no-dereference $2"), old)
}
