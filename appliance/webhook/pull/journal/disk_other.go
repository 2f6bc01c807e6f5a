//go:build !linux

package journal

import (
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

const (
	allocationLasts = false // other programs may take the room at any time
	// spareBytes is the free space that is required where blocks cannot be preallocated.
	spareBytes = 16 << 20
)

// allocate only checks that the disk has room. APFS needs new blocks for each write, and Windows has no call that
// allocates without a risk of truncating the file.
func allocate(path string, size int64) error {
	file, err := os.Stat(path)
	if err != nil {
		return err
	}
	need := int64(spareBytes)
	if size > file.Size() { // on Windows bbolt doubles the file, and cannot go on if that fails
		need += 2*size - file.Size()
	}
	free, limited, err := boltfile.FreeAt(filepath.Dir(path))
	if err == nil && limited && free < need {
		return syscall.ENOSPC
	}
	return err
}

func syncData(f *os.File) error { return f.Sync() }
