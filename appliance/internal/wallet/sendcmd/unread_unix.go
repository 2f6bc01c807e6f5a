//go:build unix

package sendcmd

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// pipeHasData reports whether a pipe or a socket has bytes, or gets some within a time and before it is closed.
func pipeHasData(pipe *os.File, patience time.Duration) bool {
	fd := pipe.Fd()
	for end := time.Now().Add(patience); ; {
		left := max(time.Until(end), 0)
		if _, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(left.Milliseconds())); !errors.Is(err, unix.EINTR) {
			break
		}
	}
	n, err := unix.IoctlGetInt(int(fd), askUnread) // poll also reports the end of a pipe as input
	return err == nil && n > 0
}
