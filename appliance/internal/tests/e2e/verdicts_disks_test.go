//go:build slow

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// filesOnBadDisks are the rows of unusableFiles that need strace or the right to mount.
func filesOnBadDisks() []unusableFile {
	row := func(name string, lacks needs, disk func(*testing.T) (string, func(string) []string)) unusableFile {
		return unusableFile{name: name, verdict: isBadDisk, lacks: lacks, disk: disk, make: func(_ *testing.T, h fileHistory) []byte { return h.last() }}
	}
	refusing := func(calls, answer string) func(*testing.T) (string, func(string) []string) {
		return func(t *testing.T) (string, func(string) []string) {
			return t.TempDir(), func(file string) []string { return refuseCalls(file, calls, answer) }
		}
	}
	return []unusableFile{
		row("I/O errors", toRead, refusing("read,pread64,copy_file_range,sendfile,splice", "EIO")),
		row("no locks", toLock, refusing("flock", "ENOLCK")),
		row("no mmap", toMap, refusing("mmap", "ENODEV")),
		row("read-only", toWrite, func(t *testing.T) (string, func(string) []string) {
			folder := mountTmpfs(t)
			return folder, func(string) []string { faultdisk.MakeReadOnly(t, folder); return nil }
		}),
		row("full", toGrow, func(t *testing.T) (string, func(string) []string) {
			folder := mountTmpfs(t)
			return folder, func(string) []string { fill(t, filepath.Join(folder, "filler")); return nil }
		}),
	}
}

// refuseCalls returns the start of a command whose system calls for a file fail. The command stays the test's child.
func refuseCalls(file, calls, answer string) []string {
	return []string{"strace", "-D", "-f", "-qq", "-o", os.DevNull, "-P", file, "-e", "trace=" + calls, "-e", "inject=" + calls + ":error=" + answer}
}

func TestEachCallerGivesOneVerdictOnADisk(t *testing.T) {
	t.Parallel()
	tryCallers(t, filesOnBadDisks())
}

func TestCheckGivesItsVerdictOnAFullDisk(t *testing.T) {
	t.Parallel()
	r := newRelay(t)
	r.Dir = mountTmpfs(t)
	r.start(t)
	for range 3 { // the last two are only in the redo log
		if _, err := r.deposit(envelope(300, "mail", newWallet(t))); err != nil {
			t.Fatal(err)
		}
	}
	r.kill(t)
	fill(t, filepath.Join(r.Dir, "filler"))
	said := mustRun(t, r.command("check", filepath.Join(r.Dir, "holdmail.db")))
	if !strings.Contains(said, "messages: 3 ") || !strings.Contains(said, "nothing is damaged") {
		t.Errorf("check says %q, want 3 messages and no damage", said)
	}
}

func TestPullStartsOnceAFullDiskHasSpace(t *testing.T) {
	t.Parallel()
	h, state := newHomeComputer(t), faultdisk.Mount(t, "-t", "tmpfs", "-o", "size=8k,mode=700", "tmpfs")
	h.addHook(t, "sms")
	h.relay.start(t)
	pull := []string{"pull", "--once", "--state", state, "--relay", h.relay.URL, "--to", h.receiver.URL}
	if _, said, _ := outcomeOf(t, h.holdmail(tested, pull...)); !strings.Contains(said, "the disk is full") {
		t.Errorf("pull says %q, want that the disk is full", said)
	}
	command(t, "mount", "-o", "remount,size=64m", state)
	h.run(t, pull...)
}

// The mail on a surviving disk is newer than the backup, and only damage is a reason to replace it.
func TestAWholeRestoreReplacesSurvivingMailOnlyForDamage(t *testing.T) {
	t.Parallel()
	d, backup := newDiskTrial(t, ""), filepath.Join(t.TempDir(), "backup.tar")
	asOther := `[ -e /etc/machine-id ] || { mount -t tmpfs none /etc && touch /etc/machine-id; }; mount --bind "$0" /etc/machine-id && exec "$@"`
	d.relay.Run = []string{"unshare", "--mount", "sh", "-c", asOther, newTextFile(t, "id", "a machine that has died"), tested}
	mustRun(t, d.relay.command("backup", "--unencrypted", "--env-file", d.settings, backup))
	d.send(t, "newer")
	d.relay.stop(t)
	file := filepath.Join(d.relay.Dir, "holdmail.db")
	restore := func(run ...string) (said string, replaced bool) {
		r := newRelay(t, "XDG_STATE_HOME="+t.TempDir())
		r.Dir, r.Run = d.relay.Dir, append(run, tested)
		stdout, stderr, _ := outcomeOf(t, r.command("restore", "--env-file", newTextFile(t, "holdmail.env", ""), backup))
		_, err := os.Stat(file + ".replaced-1")
		return stdout + stderr, err == nil
	}
	for _, calls := range []string{"pread64", "read,copy_file_range,sendfile,splice"} { // the comparison, and the copy that is checked
		if said, replaced := restore(refuseCalls(file, calls, "EIO")...); replaced || !strings.Contains(said, "the disk fails") {
			t.Fatalf("with errors of %s the mail is replaced: %v; want a verdict on the disk:\n%s", calls, replaced, said)
		}
	}
	if err := os.Truncate(file, 10_000); err != nil {
		t.Fatal(err)
	}
	if said, replaced := restore(); !replaced || !strings.Contains(said, "the store is damaged") {
		t.Errorf("damaged mail is replaced: %v; want that, and the verdict:\n%s", replaced, said)
	}
}
