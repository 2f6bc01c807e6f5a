package setupcmd

import (
	"context"
	"regexp"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/backupcmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/datacmd"
)

// UpdateFlag is the argument with which install.sh and the Debian package call UpdateDropIns. The help omits it.
const UpdateFlag = "--update-drop-ins"

// UpdateDropIns brings the drop-ins that earlier releases wrote up to date, and returns the exit code. The caller makes
// systemd read them.
func UpdateDropIns(ctx context.Context) (code int) {
	for _, err := range []error{datacmd.UpdateDropIn(ctx), backupcmd.UpdateDropIn(ctx), updateTorDropIn()} {
		if err != nil {
			cli.Warn("%v", err)
			code = 1
		}
	}
	return code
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
