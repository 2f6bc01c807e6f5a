//go:build slow

package e2e

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
)

// The cells of the table of disks.
const (
	works   = "yes"
	warns   = "warns"
	refuses = "no"
)

// diskTrial is a relay and a person whose commands use one disk.
type diskTrial struct {
	relay    *relay
	settings string
	ann      *penPal
	lacks    string // a pattern for the reason of a refusal
}

// newDiskTrial starts a relay that has one message, with the text "waiting".
func newDiskTrial(t *testing.T, lacks string) *diskTrial {
	t.Helper()
	d := &diskTrial{relay: newRelay(t), lacks: lacks}
	d.settings = d.relay.useSettings(t)
	d.relay.start(t)
	d.ann = newPenPal(t).at(t, d.relay.URL)
	d.send(t, "waiting")
	return d
}

func (d *diskTrial) send(t *testing.T, args ...string) {
	t.Helper()
	d.ann.must(t, append([]string{"send", string(d.ann.DID)}, args...)...)
}

// cell runs a command that writes to an empty folder. A refusal must give the reason and leave nothing. After a success,
// there must be one warning if other users can read a file, and none otherwise.
func (d *diskTrial) cell(t *testing.T, folder string, cmd *exec.Cmd) string {
	t.Helper()
	_, stderr, code := outcomeOf(t, cmd)
	files, readable := filesBelow(t, folder)
	if code != 0 {
		if d.lacks == "" || !regexp.MustCompile(d.lacks).MatchString(stderr) || len(files) > 0 {
			t.Errorf("%q exits with %d, leaves %q and says %q; want no files and %q", cmd.Args[1:], code, files, stderr, d.lacks)
		}
		return refuses
	}
	cell, want := works, 0
	if readable {
		cell, want = warns, 1
	}
	if got := strings.Count(stderr, "readable by other users"); got != want {
		t.Errorf("%q warns %d times of readable files, want %d: %s", cmd.Args[1:], got, want, stderr)
	}
	return cell
}

// filesBelow returns the paths of the files below a folder, and reports whether other users can read one.
func filesBelow(t *testing.T, folder string) (files []string, readable bool) {
	t.Helper()
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		file, err := entry.Info()
		isPublic := entry.Name() == "backup.number" // it has only a number
		files, readable = append(files, path), readable || err == nil && !isPublic && file.Mode()&0o044 != 0
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files, readable
}

// newFolderIn creates a folder that all users can enter.
func newFolderIn(t *testing.T, parent string) string {
	t.Helper()
	folder := filepath.Join(parent, rand.Text()[:8])
	if err := os.Mkdir(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	return folder
}

func wantFileCount(t *testing.T, folder string, want int) {
	t.Helper()
	if files, _ := filesBelow(t, folder); len(files) != want {
		t.Errorf("the folder has %q, want %d files", files, want)
	}
}

func (d *diskTrial) backup(folder string, flags ...string) *exec.Cmd {
	return d.relay.command(append([]string{"backup", "--env-file", d.settings, "--keep", "2", folder}, flags...)...)
}

// rotate makes two more backups in a folder that has one, and restores the newest.
func (d *diskTrial) rotate(t *testing.T, folder, key string, flags ...string) {
	t.Helper()
	first, _ := filesBelow(t, folder)
	mustRun(t, d.backup(folder, flags...))
	mustRun(t, d.backup(folder, flags...))
	if left, _ := filesBelow(t, folder); len(first) != 1 || len(left) != 2 || left[0] <= first[0] {
		t.Errorf("after %q, two more backups leave %q; want those two", first, left)
	}
	d.wantRestored(t, folder, key)
}

// restoreCommand returns the command that restores a backup to a data folder.
func restoreCommand(t *testing.T, backup, key, dataFolder string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), tested, "restore", "--env-file", newTextFile(t, "holdmail.env", ""), backup)
	cmd.Env, cmd.Stdin = []string{"HOLDMAIL_DATA=" + dataFolder}, strings.NewReader(key)
	return cmd
}

// wantRestored checks that a new relay delivers the waiting message after a restore.
func (d *diskTrial) wantRestored(t *testing.T, backup, key string) {
	t.Helper()
	r := newRelay(t)
	mustRun(t, restoreCommand(t, backup, key, r.Dir))
	r.start(t)
	d.ann.reads(t, "waiting", "--relay", r.URL, "--mail", t.TempDir())
	r.stop(t)
}

func (d *diskTrial) plainBackups(t *testing.T, folder string) string {
	var cells []string
	for _, flags := range [][]string{nil, {"--unencrypted"}} {
		inner := newFolderIn(t, folder)
		cells = append(cells, d.cell(t, inner, d.backup(inner, flags...)))
		d.rotate(t, inner, "", flags...)
	}
	if cells[0] != cells[1] {
		t.Errorf("a database: %s; a whole backup: %s; want the same", cells[0], cells[1])
	}
	return cells[0]
}

func (d *diskTrial) encryptedBackups(t *testing.T, folder string) string {
	key, err := wholebackup.NewRecoveryKey()
	if err != nil {
		t.Fatal(err)
	}
	flags := []string{"--recipient", string(key.Public())}
	said := mustRun(t, d.backup(folder, flags...))
	d.rotate(t, folder, key.Secret(), flags...)
	if strings.Contains(said, "warning") {
		return warns
	}
	return works
}

// salvage reads a database on the disk, which always works, and then writes the new one there.
func (d *diskTrial) salvage(t *testing.T, folder string) string {
	old, elsewhere, salvaged := filepath.Join(folder, "old.db"), filepath.Join(t.TempDir(), "new.db"), filepath.Join(folder, "new.db")
	mustRun(t, d.relay.command("backup", old))
	mustRun(t, d.relay.command("salvage", old, elsewhere))
	if err := os.Remove(old); err != nil {
		t.Fatal(err)
	}
	cell := d.cell(t, folder, d.relay.command("salvage", elsewhere, salvaged))
	if cell != refuses {
		wantFileCount(t, folder, 1)
		d.wantRestored(t, salvaged, "")
	}
	return cell
}

// fetch fetches twice, because the second time adds to the folder's history. It leaves the relay without mail.
func (d *diskTrial) fetch(t *testing.T, folder string) (cell string) {
	out := filepath.Join(folder, "new", "mail")
	for i := range 2 {
		d.send(t, fmt.Sprint("message ", i))
		cell = d.cell(t, folder, d.ann.command("fetch", "--out", out))
	}
	wantFileCount(t, out, 4) // three messages and the history
	if history, err := os.ReadFile(filepath.Join(out, ".fetched")); len(history) != 3*32 {
		t.Errorf("the history has %d bytes, %v; want three digests", len(history), err)
	}
	d.ann.reads(t, "")
	return cell
}

// attachments saves two files with one name and an empty one, and then finds them there.
func (d *diskTrial) attachments(t *testing.T, folder string) string {
	out, contents, args := filepath.Join(folder, "new", "files"), []string{strings.Repeat(rand.Text(), 9000), "other", ""}, []string{"files"}
	for _, content := range contents {
		args = append(args, "--attach", newTextFile(t, "photo.jpg", content))
	}
	d.send(t, args...)
	cell := d.cell(t, folder, d.ann.command("read", "--attachments", out))
	for i, a := range d.ann.reads(t, "files", "--last", "1", "--attachments", out)[0].Attachments {
		if got, err := os.ReadFile(a.Path); err != nil || !bytes.Equal(got, []byte(contents[i])) {
			t.Errorf("attachment %d has %d bytes, %v; want the %d that were sent", i, len(got), err, len(contents[i]))
		}
	}
	wantFileCount(t, out, len(contents))
	return cell
}

func (d *diskTrial) newKey(t *testing.T, folder string) string {
	file := filepath.Join(folder, "identity.json")
	cell := d.cell(t, folder, d.ann.command("identity", "new", "--file", file))
	if cell != refuses {
		d.ann.must(t, "identity", "show", "--file", file)
	}
	return cell
}

// dataFolder restores a database to the disk, starts a relay there, and backs it up. If restore refuses, a new relay must
// refuse too.
func (d *diskTrial) dataFolder(t *testing.T, folder string) string {
	backup := filepath.Join(t.TempDir(), "mail.db")
	d.send(t, "restored")
	mustRun(t, d.relay.command("backup", backup))
	r := newRelay(t, "HOLDMAIL_CONTROL="+filepath.Join(t.TempDir(), "control")) // not every disk has sockets
	r.Dir = folder
	cell := d.cell(t, folder, restoreCommand(t, backup, "", folder))
	if cell == refuses {
		return d.cell(t, folder, r.command("serve"))
	}
	settings := r.useSettings(t)
	r.start(t)
	r.stop(t) // it writes traffic.json
	r.start(t)
	d.ann.reads(t, "restored", "--relay", r.URL)
	mustRun(t, r.command("mailbox", "allow", "--file", filepath.Join(folder, "owners"), string(d.ann.DID)))
	wholeBackup := backUpDataFolder(t, r, settings)
	r.stop(t)
	if got := strings.Contains(r.log.String(), "readable by other users"); got != (cell == warns) {
		t.Errorf("restore: %s, but the relay logs:\n%s", cell, r.log)
	}
	again := newFolderIn(t, folder)
	said := mustRun(t, restoreCommand(t, wholeBackup, "", again))
	if got := strings.Contains(said, "traffic.json is readable by other users"); got != (cell == warns) {
		t.Errorf("the restore of a database: %s, but a whole restore says:\n%s", cell, said)
	}
	if _, err := os.Stat(filepath.Join(again, "traffic.json")); err != nil {
		t.Errorf("a whole restore has left out a file: %v", err)
	}
	return cell
}

// backUpDataFolder rotates both kinds of backups of a running relay, and returns the folder with the whole one.
func backUpDataFolder(t *testing.T, r *relay, settings string) (folder string) {
	t.Helper()
	for _, flags := range [][]string{nil, {"--unencrypted"}} {
		folder = t.TempDir()
		for range 2 {
			said := mustRun(t, r.command(append([]string{"backup", "--env-file", settings, "--keep", "1", folder}, flags...)...))
			if strings.Contains(said, "is not recorded") {
				t.Errorf("backup says %q, want its number recorded", said)
			}
		}
		wantFileCount(t, folder, 1)
	}
	return folder
}
