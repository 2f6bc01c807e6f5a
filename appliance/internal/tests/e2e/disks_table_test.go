//go:build slow

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// tableDisk is a row of the table in docs/database.md.
type tableDisk struct {
	name  string
	mount func(testing.TB) string
	lacks string // what a command says that needs more than this disk has
}

func tableDisks() []tableDisk {
	return []tableDisk{
		{"ext4", faultdisk.Ext4, ""},
		{"btrfs", faultdisk.Btrfs, ""},
		{"exFAT", faultdisk.ExFAT, "lacks file permissions"},
		{"rclone mount", faultdisk.Rclone, "cannot change a file in place|lacks file permissions"},
		{"no chmod", faultdisk.Lacks{Chmod: syscall.EPERM}.Mount, ""},
		{"no chmod, all files readable", faultdisk.Lacks{Chmod: syscall.EOPNOTSUPP, Permissions: true}.Mount, "lacks file permissions"},
		{"no sync of a folder", faultdisk.Lacks{FolderSync: syscall.EINVAL}.Mount, "cannot sync a folder"},
		{"no reading while writing", faultdisk.Lacks{SharedRead: syscall.EPERM}.Mount, "cannot read a file that is open for writing"},
	}
}

// tableUse is a column of the table. Its function gets an empty folder on the disk, and returns the cell.
type tableUse struct {
	name string
	try  func(*diskTrial, *testing.T, string) string
}

func tableUses() []tableUse {
	return []tableUse{
		{"`backup`, `--keep`, `restore`", (*diskTrial).plainBackups},
		{"the same, encrypted", (*diskTrial).encryptedBackups},
		{"`salvage`", (*diskTrial).salvage},
		{"`fetch --out`", (*diskTrial).fetch},
		{"`read --attachments`", (*diskTrial).attachments},
		{"a new key", (*diskTrial).newKey},
		{"the data folder", (*diskTrial).dataFolder},
	}
}

func TestTheTableOfDisks(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/database.md")
	if err != nil {
		t.Fatal(err)
	}
	wantRow := func(t *testing.T, cells []string) {
		t.Helper()
		if row := "\n| " + strings.Join(cells, " | ") + " |\n"; !strings.Contains(string(page), row) {
			t.Errorf("docs/database.md lacks this row:%s", row)
		}
	}
	heads := []string{"disk"}
	for _, use := range tableUses() {
		heads = append(heads, use.name)
	}
	wantRow(t, heads)
	for _, disk := range tableDisks() {
		t.Run(disk.name, func(t *testing.T) {
			t.Parallel()
			top, trial, cells := disk.mount(t), newDiskTrial(t, disk.lacks), []string{disk.name}
			for _, use := range tableUses() {
				cells = append(cells, use.try(trial, t, newFolderIn(t, top)))
			}
			wantRow(t, cells)
		})
	}
}

func TestADiskErrorIsNotTakenForALack(t *testing.T) {
	t.Parallel()
	disk, d := faultdisk.Lacks{FolderSync: syscall.EIO}.Mount(t), newDiskTrial(t, "")
	d.ann.fails(t, 1, "input/output error", "fetch", "--out", disk)
	d.ann.reads(t, "waiting")
	for range 2 {
		if _, stderr, code := outcomeOf(t, d.relay.command("backup", "--keep", "1", disk)); code != 1 || !strings.Contains(stderr, "input/output error") {
			t.Errorf("backup exits with %d and says %q, want 1 and the disk's error", code, stderr)
		}
	}
	if _, err := os.Stat(disk + "/holdmail-0001.db"); err != nil {
		t.Errorf("a failed backup has removed the one before: %v", err)
	}
}

func TestABackupOnADiskWithoutLocksIsRead(t *testing.T) {
	t.Parallel()
	d, backup := newDiskTrial(t, ""), filepath.Join(t.TempDir(), "mail.db")
	mustRun(t, d.relay.command("backup", backup))
	for _, args := range [][]string{{"restore", backup}, {"salvage", backup, backup + ".new"}} {
		r := newRelay(t)
		r.Run = []string{"strace", "-f", "-qq", "-P", backup, "-e", "trace=flock", "-e", "inject=flock:error=ENOLCK", binary}
		if said := mustRun(t, r.command(args...)); !strings.Contains(said, "INJECTED") {
			t.Errorf("no lock of %s was refused:\n%s", args[0], said)
		}
	}
}

func TestADatabaseOnAnRcloneMountIsNotCalledDamaged(t *testing.T) {
	t.Parallel()
	d, r := newDiskTrial(t, ""), newRelay(t, "HOLDMAIL_CONTROL="+filepath.Join(t.TempDir(), "control"))
	r.Dir = faultdisk.Rclone(t)
	database := filepath.Join(r.Dir, "holdmail.db")
	mustRun(t, d.relay.command("backup", database))
	if _, stderr, code := outcomeOf(t, r.command("serve")); code != 78 || !strings.Contains(stderr, "cannot change a file in place") {
		t.Errorf("serve exits with %d and says %q, want 78 and what the disk lacks", code, stderr)
	}
	d.wantRestored(t, database, "")
}
