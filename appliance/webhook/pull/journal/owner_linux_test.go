//go:build slow

package journal_test

import (
	"os"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestTheRedoLogHasTheOwnerOfTheJournal(t *testing.T) {
	f, owner := newFixture(t), os.Geteuid()
	if owner == 0 {
		owner = 4321
	}
	check(t, os.Chown(f.path, owner, -1))
	f.save("a", journal.Waiting)
	log, err := os.Stat(f.redoPath())
	check(t, err)
	if got := int(log.Sys().(*syscall.Stat_t).Uid); got != owner {
		t.Errorf("the log belongs to the user %d, want %d", got, owner)
	}
}
