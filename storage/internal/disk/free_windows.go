package disk

import (
	"math"

	"golang.org/x/sys/windows"
)

// SpaceAt returns how many bytes are free for this process on the disk of a folder, and its size, which is 0 if it has none.
func SpaceAt(path string) (free, size int64, err error) {
	name, err := windows.UTF16PtrFromString(path + `\`) // a network share needs the backslash
	if err != nil {
		return 0, 0, err
	}
	var available, total uint64
	err = windows.GetDiskFreeSpaceEx(name, &available, &total, nil)
	return int64(min(available, math.MaxInt64)), int64(min(total, math.MaxInt64)), err
}
