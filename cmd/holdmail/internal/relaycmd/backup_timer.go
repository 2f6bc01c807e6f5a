package relaycmd

import (
	"context"
	"time"

	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
)

// askStatus is like control.Status, and adds whether the timer for backups is stopped.
func askStatus(ctx context.Context, socket string) (status.Snapshot, error) {
	s, err := control.Status(ctx, socket)
	checkBackupTimer(ctx, s.BackupUnit)
	return s, err
}

// checkBackupTimer marks an enabled timer as stopped if systemd says so. The relay cannot find that out: no file shows it,
// and D-Bus refuses a dynamic user.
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
