//go:build long

package e2e

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
)

// Release 12 does not know the redo log, and must not serve a file without the mail in it.
func TestRelease12RefusesAFileUntilItsRedoLogIsCommitted(t *testing.T) {
	t.Parallel()
	old := buildCommit(t, "cfcf3a11b1452a3558b8323d1ddfdc84fbe78b31",
		"-X 'github.com/holdmail/holdmail/cmd/holdmail/internal/shared/installed.Root="+machineRoot+"'")
	c := newCrashedFile(t)
	r, path := c.newRelay(t)
	r.Run = []string{old}
	for _, args := range [][]string{
		{"serve"}, {"check"}, {"backup", filepath.Join(t.TempDir(), "backup.db")}, {"salvage", path, filepath.Join(t.TempDir(), "saved.db")},
		{"migrate", "--from", r.Dir, "--to", t.TempDir()},
	} {
		said := (&fileTrial{T: t, relay: r}).fails(args...)
		t.Log(said)
		if !strings.Contains(said, isLater) {
			t.Errorf("%s says %q, want %q", args[0], said, isLater)
		}
	}
	if !bytes.Equal(bytesOfFile(t, path), c.content) {
		t.Fatal("the file was changed")
	}

	r.Run = []string{tested}
	wantBackupServed := func() {
		t.Helper()
		backup, other := filepath.Join(t.TempDir(), "backup.db"), newRelay(t)
		mustRun(t, r.command("backup", backup))
		other.Run = []string{old}
		mustRun(t, other.command("restore", backup))
		c.wantServed(t, other)
	}
	wantBackupServed()
	r.start(t)
	for _, text := range []string{"begins a new log", "is in that log"} {
		c.mail = append(c.mail, depositText(t, r, text, c.owner))
	}
	wantBackupServed()
	r.stop(t)
	r.Run = []string{old}
	c.wantServed(t, r)
}

// Release 13 does not know the redo log of the journal, and must not run without the deliveries in it.
func TestRelease13RefusesAJournalUntilItsRedoLogIsCommitted(t *testing.T) {
	t.Parallel()
	old := buildCommit(t, "f10124920b8d9bdb97a6e9857b346a470428b845",
		"-X 'github.com/holdmail/holdmail/cmd/holdmail/internal/shared/installed.Root="+machineRoot+"'")
	h, _, hooks := homeWithProgram(t, nil, "door")
	for _, body := range []string{"creates the redo log", "is in that log"} {
		h.deliver(t, hooks["door"], body)
		h.drained(t)
	}
	h.kill(t)
	if _, said, _ := outcomeOf(t, h.holdmail(old, "hook", "log")); !strings.Contains(said, "run the newer holdmail") {
		t.Errorf("after a kill, release 13 says %q, want that it needs the newer holdmail", said)
	}
	h.run(t, "hook", "log")
	if log, said, _ := outcomeOf(t, h.holdmail(old, "hook", "log", "--json")); strings.Count(log, `"deliveryId"`) != 2 {
		t.Errorf("release 13 prints %s%s, want both deliveries", log, said)
	}
}
