package backupstate

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestAFailureCountsWhileTheUnitIsInUse(t *testing.T) {
	folder := t.TempDir()
	failed, missing := filepath.Join(folder, "failed"), filepath.Join(folder, "missing")
	if err := os.WriteFile(failed, []byte("exit-code 203\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	later := &status.Backup{Time: time.Now().Add(time.Hour)}
	for _, tt := range []struct {
		name, timer, result string
		last                *status.Backup
		want                *status.BackupUnit
	}{
		{"never used", missing, missing, nil, nil},
		{"not run yet", folder, missing, nil, &status.BackupUnit{Enabled: true}},
		{"a backup by hand hides no failure", folder, failed, later, &status.BackupUnit{Enabled: true, Result: "exit-code", Exit: "203"}},
		{"started by hand", missing, failed, nil, &status.BackupUnit{Result: "exit-code", Exit: "203"}},
		{"given up for other backups", missing, failed, later, nil},
	} {
		if diff := cmp.Diff(tt.want, readUnit(tt.timer, tt.result, tt.last)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
