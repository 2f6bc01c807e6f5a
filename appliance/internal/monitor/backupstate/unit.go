package backupstate

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

const (
	// serviceFolder is the default data folder of the service of the machine. Other relays have no unit for backups.
	serviceFolder = "/var/lib/holdmail"
	timer         = "holdmail-backup.timer"
	timerLink     = "/etc/systemd/system/timers.target.wants/" + timer
	// timerStamp is created by systemd when the timer first starts, and setUpDropIn by holdmail setup --backups.
	timerStamp  = "/var/lib/systemd/timers/stamp-" + timer
	setUpDropIn = "/etc/systemd/system/holdmail-backup.service.d/whole.conf"
	// resultFile is written by systemd/holdmail-backup.service after each run, even if the program could not start.
	resultFile = "/var/lib/holdmail-backup.result"
	// oldResultName is what the unit of release 3 writes in serviceFolder. setup --data copies it.
	oldResultName = "backup.result"
)

// Unit returns the state of the unit for backups, or nil if it is not in use. The relay has the given default data folder and
// data folder, and s has its Backup and BackupResults.
func Unit(stateFolder, dataFolder string, s status.Snapshot) *status.BackupUnit {
	if stateFolder != serviceFolder {
		return nil
	}
	return machine{"/"}.unit(dataFolder, s)
}

// machine is what a relay can see of systemd from its sandbox: files. None of them shows that a timer is stopped.
type machine struct{ root string }

func (m machine) unit(dataFolder string, s status.Snapshot) *status.BackupUnit {
	unit := m.lastRun(dataFolder)
	unit.Enabled = m.has(timerLink)
	switch {
	case !unit.Enabled && !m.has(timerStamp) && !m.has(setUpDropIn):
		// A run that was started by hand counts until there is another backup.
		if unit.Time.IsZero() || s.Backup != nil && s.Backup.Time.After(unit.Time) {
			return nil
		}
	case m.isMasked(timer) || m.isMasked("holdmail-backup.service"):
		unit.Off = "masked"
	case !unit.Enabled:
		unit.Off = "disabled"
	}
	stoppedAtStart := unit.Result == "signal" && unit.Exit == "TERM"
	if stoppedAtStart || slices.ContainsFunc(s.BackupResults, func(r status.BackupResult) bool { return excuses(r, unit) }) {
		unit.Result, unit.Exit = "", ""
	}
	return &unit
}

// excuses reports whether the command knows better than systemd, which sees only the exit code 1: that run was
// interrupted, or backup --nightly has succeeded since.
func excuses(r status.BackupResult, run status.BackupUnit) bool {
	return r.Kind == status.NightlyBackup && run.Exit == "1" &&
		(run.Time.Sub(r.Interrupted).Abs() < time.Minute || r.Succeeded.After(run.Time))
}

// lastRun returns the Result, Exit and Time of the unit's last run, which are empty before the first.
func (m machine) lastRun(dataFolder string) (run status.BackupUnit) {
	for _, path := range []string{resultFile, filepath.Join(serviceFolder, oldResultName), filepath.Join(dataFolder, oldResultName)} {
		path = filepath.Join(m.root, path)
		if info, err := os.Stat(path); err == nil {
			text, _ := os.ReadFile(path) // an unreadable file shows no result
			run.Result, run.Exit, _ = strings.Cut(strings.TrimSpace(string(text)), " ")
			run.Time = info.ModTime()
			break
		}
	}
	return run
}

func (m machine) has(path string) bool {
	_, err := os.Lstat(filepath.Join(m.root, path))
	return err == nil
}

func (m machine) isMasked(unit string) bool {
	return slices.ContainsFunc([]string{"/etc/systemd/system", "/run/systemd/system"}, func(folder string) bool {
		target, _ := os.Readlink(filepath.Join(m.root, folder, unit)) // fails for all but a link
		return target == os.DevNull
	})
}
