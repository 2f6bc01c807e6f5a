package boltfile

import (
	"io"
	"os"

	"github.com/holdmail/holdmail/storage/internal/disk"
)

// FreeAt returns how many bytes are free for this process on the disk of a path. It reports false for a file system
// without a size, such as ramfs.
func FreeAt(path string) (bytes int64, limited bool, err error) {
	bytes, size, err := disk.SpaceAt(path)
	return bytes, size > 0, err
}

// SpaceAt is like FreeAt, and returns the size of the disk, which is 0 if it has none.
func SpaceAt(path string) (free, size int64, err error) { return disk.SpaceAt(path) }

// WriteInPlace prepares an empty file to become the copy of a database: on btrfs it turns off copy-on-write, so that
// the file's blocks can be overwritten on a full disk. CopiesOnWrite tells whether that has worked.
func WriteInPlace(f *os.File) { disk.WriteInPlace(f) }

// Unshared returns a writer with which io.Copy gives f blocks of its own. A write to a shared block needs a new one,
// even after WriteInPlace.
func Unshared(f *os.File) io.Writer { return disk.Unshared(f) }

// CopiesOnWrite reports whether a file is on btrfs, and needs new blocks for each write.
func CopiesOnWrite(path string) bool { return disk.CopiesOnWrite(path) }
