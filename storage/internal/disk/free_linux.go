package disk

import (
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// Free returns how many bytes are free for this process on the disk of an open file or folder. It reports false for a
// file system without a size, such as ramfs.
func Free(f *os.File) (bytes int64, limited bool, err error) {
	var st unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &st); err != nil {
		return 0, false, err
	}
	bytes, size := space(st)
	return bytes, size > 0, nil
}

// SpaceAt returns how many bytes are free for this process on the disk of a folder, and its size, which is 0 if it has none.
func SpaceAt(path string) (free, size int64, err error) {
	var st unix.Statfs_t
	err = unix.Statfs(path, &st)
	free, size = space(st)
	return free, size, err
}

// space counts blocks of f_frsize. f_bsize is only the preferred size of a write, and shared folders make it far larger.
func space(st unix.Statfs_t) (free, size int64) {
	unit := int64(st.Frsize)
	if unit <= 0 {
		unit = int64(st.Bsize)
	}
	if st.Blocks == 0 || unit <= 0 {
		return 0, 0
	}
	most := uint64(math.MaxInt64 / unit)
	return int64(min(st.Bavail, most)) * unit, int64(min(st.Blocks, most)) * unit
}
