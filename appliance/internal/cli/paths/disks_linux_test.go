package paths

import (
	"errors"
	"io/fs"
	"testing"
)

// The folders below /proc answer a sync with EINVAL, as those of some network shares do.
func TestSyncFolderAcceptsADiskThatCannotSyncAFolder(t *testing.T) {
	if err := SyncFolder("/proc/self"); err != nil {
		t.Errorf("got %v, want no error", err)
	}
	if err := SyncFolder("/proc/self/nowhere"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing folder: got %v, want fs.ErrNotExist", err)
	}
}
