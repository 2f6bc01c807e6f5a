package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
)

// errNotRestorable begins an error whose details may name mailboxes and hooks.
var errNotRestorable = errors.New("no backup was made, because it could not be restored; run holdmail check")

func (b Backup) kind() status.BackupKind {
	switch {
	case b.Nightly || slices.Contains(strings.Split(os.Getenv("STATE_DIRECTORY"), ":"), recovery.UnitFolder):
		return status.NightlyBackup
	case b.given() && b.Keep > 0:
		return status.RotatingWholeBackup
	case b.given():
		return status.WholeBackup
	case b.Keep > 0:
		return status.RotatingDatabaseBackup
	}
	return status.DatabaseBackup
}

// record tells the relay how the backup has ended, or else writes that to its data folder. It returns no error, because
// the result of the backup matters more, and a user who may not make a backup may not record one either.
func (b Backup) record(ctx context.Context, failure error) {
	run := status.BackupResult{Kind: b.kind()}
	switch {
	case failure == nil:
		run.Succeeded = time.Now()
	case ctx.Err() == nil:
		run.Failed = time.Now()
		run.Cause = causeOf(failure)
	case run.Kind == status.NightlyBackup: // systemd calls that a failure
		run.Interrupted = time.Now()
	default:
		return
	}
	ctx = context.WithoutCancel(ctx)
	relay, err := findRelay(ctx, b.RelaySocket) // it may have started or stopped during the backup
	if errors.Is(err, fs.ErrPermission) || err == nil && relay.socket != "" && control.BackupEnded(ctx, relay.socket, run) == nil {
		return
	}
	_ = appliance.RecordBackupResult(b.dataFolder(ctx, relay), run)
}

// dataFolder returns the data folder of a relay that is stopped, hangs, or is too old to record a result. It returns "" if
// that is unknown.
func (b Backup) dataFolder(ctx context.Context, relay foundRelay) string {
	if b.Socket != "" || relay.socket != "" && relay.folder != "" {
		return relay.folder
	}
	if b.given() {
		if whole, _ := findWhole(ctx, b.ServiceSettings, relay.socket); whole.Config.DataFolder != "" {
			return whole.Config.DataFolder
		}
	}
	c, _ := b.Candidates().Stopped() // has the data folder even if a value is wrong
	return c.DataFolder
}

// causeOf returns the text of an error, without the parts that quote settings or name mail.
func causeOf(err error) string {
	switch {
	case errors.Is(err, config.ErrInvalid):
		return "the settings are wrong; run holdmail config check"
	case errors.Is(err, errNotRestorable):
		return errNotRestorable.Error()
	}
	return fmt.Sprintf("%.4096s", err)
}
