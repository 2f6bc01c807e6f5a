// For ARM, the tests of this package also run in qemu-user, which refuses seccomp filters.

//go:build amd64 || 386

package file

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestANewFileIsSyncedBeforeItGetsItsName(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "a new store",
		Want: []string{"holdmail.db.new-*", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error { return create(filepath.Join(folder, "holdmail.db")) }
		},
	}, fsynctest.Case{
		Name: "the copy of a backup",
		Want: []string{"holdmail.db.new-*"},
		Prepare: func(t *testing.T, folder string) func() error {
			from, err := os.Open(newFileOnDisk(t, true))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { from.Close() })
			return func() error {
				_, err := copyBeside(filepath.Join(folder, "holdmail.db"), from)
				return err
			}
		},
	})
}
