package backupstate

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/status"
)

const (
	// serviceFolder is the STATE_DIRECTORY of the service of the machine. Other relays have no unit for backups.
	serviceFolder = "/var/lib/holdmail"
	// resultFile is written by systemd/holdmail-backup.service after each run.
	resultFile = serviceFolder + "/backup.result"
	timerLink  = "/etc/systemd/system/timers.target.wants/holdmail-backup.timer"
)

// UnsavedOnion returns an onion name unless a data folder has the record of a backup with its key.
func UnsavedOnion(folder, name string) string {
	saved, _ := os.ReadFile(filepath.Join(folder, onionFile)) // missing before the first such backup
	if strings.TrimSpace(string(saved)) == name {
		return ""
	}
	return name
}

// Unit returns the state of the unit for backups, or nil if it is not in use. The relay has the given STATE_DIRECTORY and
// last backup.
func Unit(stateFolder string, last *status.Backup) *status.BackupUnit {
	if stateFolder != serviceFolder {
		return nil
	}
	return readUnit(timerLink, resultFile, last)
}

func readUnit(timerLink, resultFile string, last *status.Backup) *status.BackupUnit {
	_, err := os.Lstat(timerLink)
	unit := &status.BackupUnit{Enabled: err == nil}
	result, err := os.Stat(resultFile)
	// A run of a unit that is no longer in use counts until there is another backup.
	if !unit.Enabled && (err != nil || last != nil && last.Time.After(result.ModTime())) {
		return nil
	}
	text, _ := os.ReadFile(resultFile) // missing before the first run
	unit.Result, unit.Exit, _ = strings.Cut(strings.TrimSpace(string(text)), " ")
	return unit
}
