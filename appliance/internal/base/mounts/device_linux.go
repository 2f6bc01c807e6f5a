package mounts

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// Device returns the device number of the mount that a file is in, or "". Unlike the number from stat, it is the
// same for all subvolumes of btrfs.
func Device(path string) string {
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
