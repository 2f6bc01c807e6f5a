//go:build unix

package sendcmd

import (
	"os"

	"golang.org/x/sys/unix"
)

// pipeHasData reports whether bytes wait in a pipe or a socket. It does not use poll, which may also report their end.
func pipeHasData(pipe *os.File) bool {
	n, err := unix.IoctlGetInt(int(pipe.Fd()), askUnread)
	return err == nil && n > 0
}
