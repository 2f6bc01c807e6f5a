package paths

import (
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/base/mounts"
)

// MountPoint returns where the disk of a folder is mounted. For a missing folder, it is the disk that the folder would be on.
func MountPoint(folder string) string {
	folder, _ = SplitExisting(folder)
	for folder != "/" && !mounts.IsPoint(folder) {
		folder = filepath.Dir(folder)
	}
	return folder
}

// SameDisk reports whether two existing files are in the same file system, in whichever of its subvolumes.
func SameDisk(a, b string) bool { return sameDevice(a, b) || sameFileSystem(a, b) }

// OnSystemDisk reports whether a folder, which may be missing, is on the disk that is mounted at /, or in another subvolume
// of it. A bind mount counts as a disk of its own.
func OnSystemDisk(folder string) bool {
	point := MountPoint(folder)
	return point == "/" || !sameDevice(point, "/") && sameFileSystem(point, "/")
}

func sameDevice(a, b string) bool {
	var statA, statB unix.Stat_t
	return unix.Stat(a, &statA) == nil && unix.Stat(b, &statB) == nil && statA.Dev == statB.Dev
}

func sameFileSystem(a, b string) bool {
	device := mounts.Device(a)
	return device != "" && device == mounts.Device(b)
}
