package diskspace

import (
	"math"

	"golang.org/x/sys/unix"
)

const (
	// maxFileBytes is what a 32-bit process can map, less what bbolt rounds up.
	maxFileBytes = math.MaxInt - 64<<20

	// mapStep is the size from which bbolt maps a file in steps of this size.
	mapStep = 1 << 30
)

// canMap reports whether bbolt can map a file that grows from one size to another. A file that it cannot map would
// never open again on this machine. Many 32-bit boards have 2 GiB of address space, which is too little for the second step.
func canMap(from, to int64) bool {
	if from > mapStep || to <= mapStep {
		return to <= maxFileBytes
	}
	more, err := unix.Mmap(-1, 0, mapStep, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	return err == nil && unix.Munmap(more) == nil && to <= maxFileBytes
}
