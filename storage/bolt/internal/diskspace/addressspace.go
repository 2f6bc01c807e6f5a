package diskspace

import (
	"math"
	"math/bits"

	"github.com/holdmail/holdmail/storage"
)

// maxFileBytes is what a 32-bit process can map, less what bbolt rounds up.
const maxFileBytes = math.MaxInt - 64<<20

// ErrAddressSpace is the storage.ErrDiskFull of a file that must not grow, however much of the disk is free.
var ErrAddressSpace error = addressSpaceError{}

type addressSpaceError struct{}

func (addressSpaceError) Error() string {
	return "the database has reached the size limit of a 32-bit program"
}

func (addressSpaceError) Unwrap() error { return storage.ErrDiskFull }

// MapLimit returns the size that a file must not cross. bbolt maps a file above 1 GiB in 2 GiB of one piece, which a 32-bit
// process hardly ever has. The file would then never open again on this machine.
func MapLimit() int64 {
	if bits.UintSize == 32 {
		return 1 << 30
	}
	return math.MaxInt64
}

// CanMap reports whether bbolt can map a file that grows from one size to another. One that is above the limit already
// has the larger map.
func CanMap(from, to, limit int64) bool {
	return to <= maxFileBytes && (to <= limit || from > limit)
}

// Shortage returns why a commit that needs the given number of bytes has found no space.
func (d *Space) Shortage(need int64) error {
	if err := d.failure(); err != nil {
		return err
	}
	if size := d.size.Load(); !CanMap(size, size+max(need+reserveBytes, MaxGrowth), d.MapLimit) && d.CheckDisk(need) == nil {
		return ErrAddressSpace
	}
	return storage.ErrDiskFull
}
