package recovery

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
)

func folderWith(t *testing.T, files map[string]string) string {
	t.Helper()
	folder := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

func beginBackup(t *testing.T, n Numbers, path string) *backups.File {
	t.Helper()
	file, err := backups.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	if _, err := n.Plan(file); err != nil {
		t.Fatal(err)
	}
	return file
}

func checkName(t *testing.T, n Numbers, file *backups.File, want string) {
	t.Helper()
	errTake := n.Take(file)
	path, err := file.Finish()
	if err = errors.Join(errTake, err); filepath.Base(path) != want || err != nil {
		t.Errorf("the backup is %s, %v; want %s", path, err, want)
	}
}

func TestNumbersGoOnInAnyFolder(t *testing.T) {
	type files = map[string]string
	for _, tt := range []struct {
		name         string
		data, folder files
		first, next  string // the next one goes to an empty folder
	}{
		{"a new relay", nil, nil, "0001", "0002"},
		{"backups moved away", files{numberFile: "7\n", recordFile: ""}, nil, "0008", "0009"},
		{"only old backups left", files{numberFile: "7\n"}, files{"holdmail-0002.db": ""}, "0008", "0009"},
		{"a shared folder", files{numberFile: "7\n"}, files{"holdmail-0020-0123abcd.tar": ""}, "0021", "0022"},
		{"a stray file", files{numberFile: "7\n"}, files{"holdmail-999999998.db": ""}, "999999999", "0008"},
		{"an upgrade", files{recordFile: ""}, files{"holdmail-0003.db": ""}, "0004", "0005"},
		{"an upgrade with backups moved away", files{recordFile: ""}, nil, "10001", "10002"},
		{"a damaged record", files{numberFile: "\x00\x00"}, nil, "10001", "10002"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := Numbers{folderWith(t, tt.data)}
			checkName(t, n, beginBackup(t, n, folderWith(t, tt.folder)), "holdmail-"+tt.first+".db")
			checkName(t, n, beginBackup(t, n, t.TempDir()), "holdmail-"+tt.next+".db")
		})
	}
}

func TestBackupsAtTheSameTimeGetDifferentNumbers(t *testing.T) {
	n := Numbers{t.TempDir()}
	first, second := beginBackup(t, n, t.TempDir()), beginBackup(t, n, t.TempDir())
	beginBackup(t, n, t.TempDir()) // never finished
	checkName(t, n, second, "holdmail-0001.db")
	checkName(t, n, first, "holdmail-0002.db")
}

func TestNumbersNeverGoBackAfterARestore(t *testing.T) {
	for _, tt := range []struct {
		name     string
		data     map[string]string
		restored int
		known    bool
		want     string
	}{
		{"a new machine", nil, 5, true, "0006"},
		{"a backup before the first number", nil, 0, true, "0001"},
		{"a backup without a number", nil, 0, false, "10001"},
		{"a forged number", nil, 999_999_999, true, "10001"},
		{"an older backup", map[string]string{numberFile: "9"}, 5, true, "0010"},
		{"a database of this relay", map[string]string{numberFile: "9"}, 0, true, "0010"},
		{"a backup without a number after one of the new machine", map[string]string{numberFile: "1"}, 0, false, "10001"},
		{"a backup without a number for the second time", map[string]string{numberFile: "10009"}, 0, false, "10010"},
		{"an older backup after an upgrade", map[string]string{recordFile: ""}, 5, true, "10001"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := Numbers{folderWith(t, tt.data)}
			if err := errors.Join(n.Continue(tt.restored, tt.known), os.WriteFile(filepath.Join(n.Folder, recordFile), nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			checkName(t, n, beginBackup(t, n, t.TempDir()), "holdmail-"+tt.want+".db")
		})
	}
}

func TestABackupWaitsWhileAnotherTakesANumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := Numbers{Folder: t.TempDir()}
		file := beginBackup(t, n, t.TempDir())
		unlock := n.lock()
		time.AfterFunc(time.Second, func() {
			defer unlock()
			must(t, n.save("1\n"))
		})
		checkName(t, n, file, "holdmail-0002.db")
	})
}
