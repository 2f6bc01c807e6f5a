package paths

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// MountPoint returns where the disk of a folder is mounted. For a missing folder, it is the disk that the folder would be on.
func MountPoint(folder string) string {
	folder, _ = SplitExisting(folder)
	for folder != "/" && !isMountPoint(folder) {
		folder = filepath.Dir(folder)
	}
	return folder
}

func isMountPoint(folder string) bool {
	mounted, _ := mountinfo.Mounted(folder) // a folder that cannot be examined counts as a part of its parent
	return mounted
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
	device := mountedDevice(a)
	return device != "" && device == mountedDevice(b)
}

// mountedDevice returns the device number of the mount that a file is in, or "". Unlike the number from stat, it is the
// same for all subvolumes of btrfs.
func mountedDevice(path string) string {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	id := mountID(fd)
	table, _ := mountinfo.GetMounts(nil) // /proc may be missing
	for _, m := range table {
		if strconv.Itoa(m.ID) == id {
			return fmt.Sprint(m.Major, ":", m.Minor)
		}
	}
	return ""
}

// mountID returns the id of the mount that an open file is in, or "".
func mountID(fd int) string {
	text, _ := os.ReadFile(fmt.Sprint("/proc/self/fdinfo/", fd)) // /proc may be missing
	_, rest, _ := strings.Cut(string(text), "mnt_id:")
	id, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(id)
}
