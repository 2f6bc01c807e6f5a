//go:build unix

package sendcmd

import (
	"os"

	"golang.org/x/sys/unix"
)

// pipeHasData reports whether a pipe or a socket has bytes.
func pipeHasData(pipe *os.File) bool {
	n, err := unix.IoctlGetInt(int(pipe.Fd()), askUnread)
	return err == nil && n > 0
}
