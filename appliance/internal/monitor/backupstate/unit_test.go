package backupstate

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdmail/holdmail/appliance/status"
)

var night = time.Date(2026, 5, 4, 0, 30, 0, 0, time.UTC)

// files are texts by their paths. The text /dev/null makes a link.
type files map[string]string

func (f files) create(t testing.TB) (root string) {
	t.Helper()
	root = t.TempDir()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	for path, text := range f {
		path = filepath.Join(root, path)
		must(os.MkdirAll(filepath.Dir(path), 0o755))
		if text == os.DevNull {
			must(os.Symlink(text, path))
			continue
		}
		must(os.WriteFile(path, []byte(text), 0o644))
		must(os.Chtimes(path, night, night))
	}
	return root
}

func TestTheStateOfTheUnit(t *testing.T) {
	type unit = status.BackupUnit
	const failure = "exit-code 1\n"
	failed := &unit{Enabled: true, Result: "exit-code", Exit: "1", Time: night}
	later := status.Snapshot{Backup: &status.Backup{Time: night.Add(time.Hour)}}
	with := func(r status.BackupResult) status.Snapshot {
		return status.Snapshot{BackupResults: []status.BackupResult{r}}
	}
	for _, tt := range []struct {
		name  string
		files files
		known status.Snapshot
		want  *unit
	}{
		{name: "never used"},
		{name: "masked, but never used", files: files{"/etc/systemd/system/" + timer: os.DevNull}},
		{name: "not run yet", files: files{timerLink: ""}, want: &unit{Enabled: true}},
		{name: "disabled after setup", files: files{setUpDropIn: ""}, known: later, want: &unit{Off: "disabled"}},
		{name: "disabled after it was on", files: files{timerStamp: ""}, want: &unit{Off: "disabled"}},
		{name: "masked", files: files{timerLink: "", "/run/systemd/system/holdmail-backup.service": os.DevNull}, want: &unit{Enabled: true, Off: "masked"}},
		{name: "a backup by hand hides no failure", files: files{timerLink: "", resultFile: failure}, known: later, want: failed},
		{name: "the unit of release 3", files: files{timerLink: "", "/var/lib/holdmail/backup.result": failure}, want: failed},
		{name: "its result after a move", files: files{timerLink: "", "/srv/mail/backup.result": failure}, want: failed},
		{name: "its result is outdated", files: files{timerLink: "", resultFile: failure, "/srv/mail/backup.result": "success 0"}, want: failed},
		{name: "started by hand", files: files{resultFile: failure}, want: &unit{Result: "exit-code", Exit: "1", Time: night}},
		{name: "given up for other backups", files: files{resultFile: failure}, known: later},
		{name: "stopped at its start", files: files{timerLink: "", resultFile: "signal TERM"}, want: &unit{Enabled: true, Time: night}},
		{name: "interrupted", files: files{timerLink: "", resultFile: failure},
			known: with(status.BackupResult{Kind: status.NightlyBackup, Interrupted: night.Add(-time.Second)}), want: &unit{Enabled: true, Time: night}},
		{name: "interrupted the night before", files: files{timerLink: "", resultFile: failure},
			known: with(status.BackupResult{Kind: status.NightlyBackup, Interrupted: night.AddDate(0, 0, -1)}), want: failed},
	} {
		m := machine{tt.files.create(t)}
		if diff := cmp.Diff(tt.want, m.unit("/srv/mail", tt.known)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
