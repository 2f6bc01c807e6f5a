package disk

import "golang.org/x/sys/unix"

// SpaceAt returns how many bytes are free for this process on the disk of a folder, and its size, which is 0 if it has none.
func SpaceAt(path string) (free, size int64, err error) {
	var st unix.Statfs_t
	err = unix.Statfs(path, &st)
	return int64(st.Bavail) * int64(st.Bsize), int64(st.Blocks) * int64(st.Bsize), err // Apple's f_bsize is the unit of the counts
}
