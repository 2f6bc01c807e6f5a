package bolt

import (
	"context"
	"os"

	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
)

// This is what other packages may know of the file. Package file has the details.

type (
	// Refusal is an error of Open that another try cannot help: somebody has to do something. The text says what.
	Refusal = file.Refusal
	// Compacted says what Compact has done.
	Compacted = file.Compacted
)

var (
	// ErrInUse means that another process has the store open.
	ErrInUse = file.ErrInUse
	// ErrAddressSpace means that a 32-bit program cannot make the file larger. It wraps storage.ErrDiskFull.
	ErrAddressSpace = diskspace.ErrAddressSpace
)

// CanGrow returns ErrAddressSpace if a file of this size is so near the limit of a 32-bit program that a deposit may be
// refused.
func CanGrow(size int64) error {
	if !diskspace.CanMap(size, size+diskspace.MaxGrowth, diskspace.MapLimit()) {
		return ErrAddressSpace
	}
	return nil
}

// Inspect returns the error with which Open would refuse the file at path, and changes nothing. The error is ErrInUse if a
// relay has the store open, and fs.ErrNotExist if there is no store.
func Inspect(ctx context.Context, path string) error { return file.Inspect(ctx, path) }

// MakeTemporaryFolder creates a folder beside the closed store at path. If the caller does not remove it, the next Open does.
func MakeTemporaryFolder(path string) (string, error) { return file.MakeTemporaryFolder(path) }

// CopyFile is like Store.Copy, for a store that no process has open.
func CopyFile(ctx context.Context, path string, progress func(copied int64)) (*os.File, error) {
	return file.CopyFile(ctx, path, progress)
}

// Copy returns a copy of the store at one moment, for a backup. The caller reads the file, which has no name, and closes it.
func (s *Store) Copy(ctx context.Context, progress func(copied int64)) (*os.File, error) {
	return s.file.Copy(ctx, progress)
}

// Compact gives the free space in the file back to the disk, while the store is in use.
func (s *Store) Compact(ctx context.Context) (Compacted, error) { return s.file.Compact(ctx) }

// KeepCompact compacts the store whenever its file is mostly free. It returns when ctx ends.
func (s *Store) KeepCompact(ctx context.Context) {
	s.file.KeepCompact(ctx, s.forgetCopied) // marks on copied mail prevent a compaction
}

// Probe tests that mail would reach the disk, by a commit unless one has just succeeded.
func (s *Store) Probe(ctx context.Context) error { return s.file.Probe(ctx) }

// CheckWriting returns nil if a removal could be committed now, and storage.ErrBroken if a restart may help.
func (s *Store) CheckWriting(ctx context.Context) error { return s.file.CheckWriting(ctx) }

// Stalled returns a channel that is closed once the disk has exceeded Options.DiskTimeout.
func (s *Store) Stalled() <-chan struct{} { return s.file.Stalled() }
