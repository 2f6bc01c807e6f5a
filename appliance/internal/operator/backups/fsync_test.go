package backups_test

import (
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestABackupIsFinishedOnlyOnceItIsSynced(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "Finish",
		Want: []string{"*mine?*", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			b := mustCreate(t, filepath.Join(folder, "mine"))
			t.Cleanup(func() { b.Close() })
			return func() error {
				_, err := b.Finish()
				return err
			}
		},
	})
}
