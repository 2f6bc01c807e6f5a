package disk

import (
	"math"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFreeSpaceIsCountedInFragments(t *testing.T) {
	for _, tt := range []struct {
		name    string
		st      unix.Statfs_t
		want    int64
		limited bool
	}{
		{"a shared folder", unix.Statfs_t{Blocks: 100, Bfree: 20, Bavail: 10, Bsize: 1 << 20, Frsize: 4096}, 40960, true},
		{"small blocks", unix.Statfs_t{Blocks: 100, Bavail: 10, Bsize: 512, Frsize: 4096}, 40960, true},
		{"no size of fragments", unix.Statfs_t{Blocks: 100, Bavail: 10, Bsize: 512}, 5120, true},
		{"no unit", unix.Statfs_t{Blocks: 100, Bavail: 10}, 0, false},
		{"no size", unix.Statfs_t{Bsize: 4096, Frsize: 4096}, 0, false},
		{"endless", unix.Statfs_t{Blocks: math.MaxUint64, Bavail: math.MaxUint64, Frsize: 4096}, math.MaxInt64 - 4095, true},
	} {
		got, size := space(tt.st)
		if limited := size > 0; got != tt.want || limited != tt.limited {
			t.Errorf("%s: free = %d, %v; want %d, %v", tt.name, got, limited, tt.want, tt.limited)
		}
	}
}
