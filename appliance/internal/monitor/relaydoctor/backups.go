package relaydoctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	// backupsStopped is the age of the last backup at which there should have been another.
	backupsStopped = 7 * 24 * time.Hour
	// timerStopped is that age for the timer: it has missed two nights.
	timerStopped = 50 * time.Hour
	// dailyStopped is that age for other backups that were made each day. A schedule may leave out the weekend.
	dailyStopped = 75 * time.Hour
	// dailySpan is how long backups must have been made each day, to count as scheduled: three in a row.
	dailySpan = 45 * time.Hour

	backupFailed = "the last %s backup has failed: %s"
)

// backup checks that each kind of backup goes on, if any were made or planned, and that they have the onion key.
func (f *findings) backup(s status.Snapshot) {
	before := len(f.Findings)
	f.backupTimer(s.BackupUnit)
	f.nightlyBackup(s)
	for _, r := range s.BackupResults {
		if r.Kind != status.NightlyBackup {
			f.otherBackup(r, s.Time, s.Installation)
		}
	}
	f.lastBackup(s, slices.ContainsFunc(doctor.Dismissed(s.Dismissed).Apply(f.Findings[before:]), doctor.Finding.Wrong))
	if s.UnsavedOnion != "" {
		f.Wrong(problemkind.OnionUnsaved, "run "+s.Installation.SetUp("setup --backups FOLDER")+", or holdmail backup --whole with --recipient; --service-dir names the folder of the key"+
			"; if Tor runs in another container or machine, back the key up there, and run "+s.Installation.Command("doctor --dismiss"),
			"the key of the onion address %s is in no backup, so the address would be lost with the disk", s.UnsavedOnion).Optional = true
	}
}

func (f *findings) backupTimer(unit *status.BackupUnit) {
	if unit == nil || unit.Off == "" {
		return
	}
	do := "run sudo systemctl enable --now holdmail-backup.timer; docs/backup.md says how to end nightly backups for good"
	if unit.Off == "masked" {
		do = "run sudo systemctl unmask holdmail-backup.timer holdmail-backup.service, also with --runtime; then " + do
	}
	f.Wrong(problemkind.BackupTimerOff, do, "nightly backups are set up, but their timer is off (%s)", unit.Off)
}

// nightlyBackup checks the backups of the unit. The command knows the cause of a failure, but only systemd knows of a
// command that could not start, or was killed.
func (f *findings) nightlyBackup(s status.Snapshot) {
	var r status.BackupResult
	if i := slices.IndexFunc(s.BackupResults, func(r status.BackupResult) bool { return r.Kind == status.NightlyBackup }); i >= 0 {
		r = s.BackupResults[i]
	}
	unit := cmp.Or(s.BackupUnit, &status.BackupUnit{})
	do := "correct that, see sudo journalctl -u holdmail-backup, and run sudo systemctl start holdmail-backup"
	switch {
	case unit.Failed() && unit.Exit == "203": // systemd could not execute the program
		do = "run sudo systemctl edit holdmail-backup, and write holdmail without a path such as /usr/local/bin; or run sudo holdmail setup --backups FOLDER"
		r.Failed = unit.Time
		r.Cause = "its unit names a program that does not exist, for example in a drop-in from install.sh after a switch to the Debian package"
	case unit.Failed() && (r.Failed.IsZero() || unit.Time.Sub(r.Failed) > time.Minute):
		do = "see sudo journalctl -u holdmail-backup, check that its disk is mounted and has space, and run sudo systemctl start holdmail-backup"
		r.Failed = unit.Time
		r.Cause = fmt.Sprintf("systemd reports %s %s", unit.Result, cmp.Or(unit.Exit, "before its start"))
	}
	if unit.Failed() || !r.Failed.IsZero() {
		failure := f.Wrong(problemkind.BackupFailed, do, backupFailed, status.NightlyBackup, r.Cause).About(string(status.NightlyBackup)).LastAt(r.Failed)
		if slices.ContainsFunc(doctor.Dismissed(s.Dismissed).Apply([]doctor.Finding{*failure}), doctor.Finding.Wrong) {
			return
		}
	}
	if unit.Result == "success" && unit.Time.After(r.Succeeded) { // the unit may run another program
		r.Succeeded = unit.Time
	}
	if r.Succeeded.IsZero() && s.Backup != nil { // the timer is new, or the record does not tell the kinds apart
		r.Succeeded = s.Backup.Time
	}
	switch {
	case unit.Enabled && r.Succeeded.IsZero():
		f.Wrong(problemkind.NightlyNever, "run sudo systemctl start holdmail-backup", "nightly backups are on, but none has ever succeeded")
	case unit.Enabled && unit.Off == "" && s.Time.Sub(r.Succeeded) > timerStopped:
		f.Wrong(problemkind.NightlyStopped, "run sudo systemctl start holdmail-backup; systemctl status holdmail-backup.timer holdmail-backup shows why it did not run",
			"nightly backups are on, but none has succeeded since %s", r.Succeeded.Format(time.DateOnly))
	}
}

// otherBackup checks a kind of backup that cron or the operator makes.
func (f *findings) otherBackup(r status.BackupResult, now time.Time, how status.Installation) {
	switch age, day := now.Sub(r.Succeeded), r.Succeeded.Format(time.DateOnly); {
	case !r.Failed.IsZero():
		f.Wrong(problemkind.BackupFailed, "correct that, and run the same holdmail backup command again; if that backup is not needed, run "+how.Command("doctor --dismiss"),
			backupFailed, r.Kind, r.Cause).About(string(r.Kind)).EndedAt(r.Failed)
	case r.Succeeded.IsZero():
	case age > dailyStopped && r.Succeeded.Sub(r.DailySince) >= dailySpan:
		f.Wrong(problemkind.DailyStopped, "find out why cron, or whatever started them, does not; if you have ended them, run "+how.Command("doctor --dismiss"),
			"%s backups were made every day, but none since %s", r.Kind, day).About(string(r.Kind)).EndedAt(r.Succeeded)
	case age >= 0 && age <= backupsStopped:
		f.OK("the last %s backup has succeeded, on %s", r.Kind, day)
	}
}

// lastBackup checks the age of the newest backup of any kind. If backups have another problem, it adds no hint or success.
func (f *findings) lastBackup(s status.Snapshot, otherProblem bool) {
	switch b := s.Backup; {
	case b == nil && otherProblem:
	case b == nil:
		f.Hint(firstBackupAdvice(s.Store, s.Installation), "this relay has no backup")
	case b.Time.Sub(s.Time) > time.Hour:
		f.Wrong(problemkind.BackupInFuture, "run "+s.Installation.Command("backup --whole"), "the last backup is from %s, which is in the future: the clock was or is wrong, so it is unknown whether backups still run", b.Time.Format(time.DateOnly))
	case s.Time.Sub(b.Time) > backupsStopped:
		once := s.Installation.Command("backup --whole FOLDER")
		if s.Installation == status.Container { // the folder must be mounted
			once = "the command for a whole backup (docs/docker.md)"
		}
		f.Wrong(problemkind.BackupOld, "run "+once+"; "+s.Installation.SetUp("setup --backups FOLDER")+" makes one every night", "the last backup is from %s", b.Time.Format(time.DateOnly))
	case otherProblem:
	case s.Store.Server != "":
		f.OK("the last backup is from %s; it lacks the mail, which is in Redis", b.Time.Format(time.DateOnly))
	default:
		f.OK("the last backup is from %s", b.Time.Format(time.DateOnly))
	}
}

func firstBackupAdvice(store status.Store, how status.Installation) string {
	advice := "run " + how.SetUp("setup --backups FOLDER")
	switch how {
	case status.Container: // the image has no cron
	case status.UserService:
		advice += "; or keep your service, and let cron run holdmail backup --whole"
	case status.ByHand:
		advice += " with holdmail backup --whole FOLDER"
	default:
		advice += ", or let cron run holdmail backup --whole"
	}
	switch {
	case store.Server != "":
		return advice + "; that saves settings and keys, so back up the Redis server as well"
	case store.File == "":
		return advice + "; that saves settings and keys, but no mail that is in memory"
	}
	return advice
}
