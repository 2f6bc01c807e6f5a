package inbox

import (
	"fmt"
	"io/fs"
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
func markDownload(path string) error {
	return unix.Setxattr(path, "com.apple.quarantine", fmt.Appendf(nil, "0081;%08x;holdmail;", time.Now().Unix()), 0)
}
