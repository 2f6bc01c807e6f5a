//go:build unix

package ownpage

import (
	"os"

	"golang.org/x/sys/unix"
)

// mayRead reports whether a terminal has input for this process. A read would stop a background job, also one that began
// to read in the foreground.
func mayRead(terminal *os.File) bool {
	fd := int(terminal.Fd())
	if foreground, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err == nil && foreground != unix.Getpgrp() {
		return false
	}
	var readable unix.FdSet
	readable.Set(fd)
	n, err := unix.Select(fd+1, &readable, nil, nil, &unix.Timeval{}) // on macOS, poll does not work for terminals
	return err == nil && n > 0
}
