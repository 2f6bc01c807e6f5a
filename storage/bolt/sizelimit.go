package bolt

import (
	"errors"

	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
)

// ErrAddressSpace means that a 32-bit program cannot make the file larger. It wraps storage.ErrDiskFull.
var ErrAddressSpace = diskspace.ErrAddressSpace

// CanGrow returns ErrAddressSpace if a file of this size is so near the limit of a 32-bit program that a deposit may be
// refused.
func CanGrow(size int64) error {
	if !diskspace.CanMap(size, size+diskspace.MaxGrowth, diskspace.MapLimit()) {
		return ErrAddressSpace
	}
	return nil
}

// shortage returns why a task has found no space. The first time that the reason is not the disk, it logs that.
func (w *writer) shortage(t *task) error {
	err := w.space.Shortage((t.pages + commitPages) * pageBytes)
	if errors.Is(err, ErrAddressSpace) && !w.limitLogged {
		w.limitLogged = true
		w.log.Warn("deposits are refused until mail is removed; lower the caps, or use a 64-bit system", "cause", err)
	}
	return err
}
