package inbox

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const closeSetsTime = false

func lastUsed(file fs.FileInfo) time.Time {
	return time.Unix(file.Sys().(*syscall.Stat_t).Ctimespec.Unix())
}

func allowedStem(stem, _ string) string { return stem }

// markDownload sets the attribute that Gatekeeper reads: flags, the time, the program and an optional id.
func markDownload(f *os.File) error {
	return unix.Fsetxattr(int(f.Fd()), "com.apple.quarantine", fmt.Appendf(nil, "0081;%08x;holdmail;", time.Now().Unix()), 0)
}

func wholeDiskSync(*os.File) func() error { return nil }

// syncOneOfMany passes a file to the drive. It leaves the slow flush of the drive's cache to the sync of a folder.
func syncOneOfMany(f *os.File) error { return os.NewSyscallError("fsync", unix.Fsync(int(f.Fd()))) }
