//go:build slow

package file

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
)

// The step that takes the file beyond the array also fills the disk.
func TestFreeListChangesOnAFullDisk(t *testing.T) {
	disk := t.TempDir()
	must(t, unix.Mount("holdmail-test", disk, "tmpfs", 0, fmt.Sprint("size=", arrayBytes+512<<10)))
	t.Cleanup(func() { must(t, unix.Unmount(disk, unix.MNT_DETACH)) })
	s := mustOpen(t, filepath.Join(disk, "holdmail.db"), testOptions())
	fill := func() (all []string) {
		for {
			keys, err := s.put(t.Context(), make([]byte, 100_000), "ann")
			if errors.Is(err, storage.ErrDiskFull) {
				return all
			}
			must(t, err)
			all = append(all, keys...)
		}
	}
	keys := fill()
	wantFreeList(t, s, bbolt.FreelistMapType)
	s.mustRemove(t, keys)
	if again := fill(); len(again) < len(keys)*8/10 {
		t.Errorf("%d values fit where %d were removed", len(again), len(keys))
	}
}
