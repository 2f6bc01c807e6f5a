package relaydoctor_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
	"github.com/holdmail/holdmail/appliance/status"
)

func hoursAgo(n time.Duration) time.Time { return now.Add(-n * time.Hour) }

func withBackups(unit *status.BackupUnit, results ...status.BackupResult) status.Snapshot {
	s := healthy()
	s.Backup.Time, s.BackupUnit, s.BackupResults = now, unit, results
	return s
}

func TestARecentBackupHidesNoProblemOfAnotherKind(t *testing.T) {
	type (
		unit   = status.BackupUnit
		result = status.BackupResult
	)
	nightlyFailure := result{Kind: status.NightlyBackup, Failed: hoursAgo(9), Cause: "no disk"}
	for _, tt := range []struct {
		want, do    string
		dismissible bool
		s           status.Snapshot
	}{
		{"the last rotating whole backup has failed: no disk", "same holdmail backup", true,
			withBackups(nil, result{Kind: status.RotatingWholeBackup, Failed: hoursAgo(9), Cause: "no disk"})},
		{"the last nightly backup has failed: no disk", "start holdmail-backup", true,
			withBackups(&unit{Enabled: true, Result: "exit-code", Exit: "1", Time: hoursAgo(9)}, nightlyFailure)},
		{"has failed: systemd reports signal KILL", "journalctl", true,
			withBackups(&unit{Enabled: true, Result: "signal", Exit: "KILL", Time: hoursAgo(1)}, nightlyFailure)},
		{"their timer is off (masked)", "unmask", false, withBackups(&unit{Enabled: true, Off: "masked"})},
		{"none has succeeded since 2026-05-02", "start holdmail-backup", false,
			withBackups(&unit{Enabled: true}, result{Kind: status.NightlyBackup, Succeeded: hoursAgo(51)})},
		{"database backups were made every day, but none since 2026-05-01", "cron", true,
			withBackups(nil, result{Kind: status.DatabaseBackup, Succeeded: hoursAgo(76), DailySince: hoursAgo(76 + 48)})},
	} {
		t.Run(tt.want, func(t *testing.T) {
			found := relaydoctor.Check(tt.s)
			doctortest.WantOnly(t, found, tt.want, tt.do)
			if slices.ContainsFunc(found, func(f doctor.Finding) bool { return !f.Wrong() && strings.Contains(f.Text, "backup") }) {
				t.Errorf("findings: %+v, want no ok for backups", found)
			}
			tt.s.Dismissed = doctor.Dismiss(found)
			if rest := doctortest.Wrong(relaydoctor.Check(tt.s)); (len(rest) == 0) != tt.dismissible {
				t.Errorf("after a dismissal: %+v, want dismissible = %v", rest, tt.dismissible)
			}
		})
	}
}

func TestBackupsOnTheirScheduleAreNoProblem(t *testing.T) {
	s := withBackups(&status.BackupUnit{Enabled: true},
		status.BackupResult{Kind: status.NightlyBackup, Succeeded: hoursAgo(50)},
		status.BackupResult{Kind: status.RotatingWholeBackup, Succeeded: hoursAgo(73), DailySince: hoursAgo(73 + 96)}, // these are made on weekdays
		status.BackupResult{Kind: status.DatabaseBackup, Succeeded: hoursAgo(900), DailySince: hoursAgo(924)})         // twice by hand
	if got := doctortest.Wrong(relaydoctor.Check(s)); len(got) > 0 {
		t.Errorf("findings: %+v", got)
	}
}

func TestARelayWithoutABackupGetsAHint(t *testing.T) {
	for want, store := range map[string]status.Store{"setup --backups": healthy().Store, "Redis server": {Server: "redis://nas"}, "in memory": {}} {
		s := healthy()
		s.Backup, s.Store = nil, store
		if found := relaydoctor.Check(s); !slices.ContainsFunc(found, func(f doctor.Finding) bool { return !f.Wrong() && strings.Contains(f.Hint, want) }) {
			t.Errorf("findings: %+v, want a hint with %q", found, want)
		}
	}
}
