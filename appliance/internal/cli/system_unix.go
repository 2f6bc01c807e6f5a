//go:build unix

package cli

import (
	"context"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

const (
	// EndOfInput is what a person types to end standard input.
	EndOfInput = "Ctrl-D"
	// InputLoop names a loop of the shell over the lines of standard input.
	InputLoop = `a "while read" loop`

	beforeQuotedProgram = ""
)

// TypedPath returns a path from the command line as it is, because the shell has replaced a leading ~.
func TypedPath(path string) string { return path }

// EndedByInterrupt returns nil, because Ctrl-C does not end the input of a terminal.
func EndedByInterrupt(context.Context) error { return nil }

// afterHiddenLine is empty, because the terminal itself shows the end of a line.
const afterHiddenLine = ""

// hideInput keeps the terminal from showing what is typed, until show is called.
func hideInput() (show func() error, err error) {
	fd := int(os.Stdin.Fd())
	old, err := unix.IoctlGetTermios(fd, getTermios)
	if err != nil {
		return nil, err
	}
	quiet := *old
	// Echo only the ends of lines.
	quiet.Lflag = quiet.Lflag&^unix.ECHO | unix.ECHONL
	return func() error { return unix.IoctlSetTermios(fd, setTermios, old) }, unix.IoctlSetTermios(fd, setTermios, &quiet)
}

func userFolder() (string, error) { return os.UserConfigDir() }

// streamName returns the name of a stream in the form of JOURNAL_STREAM, device:inode.
func streamName(f *os.File) (string, error) {
	var stat unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &stat); err != nil {
		return "", err
	}
	return fmt.Sprintf("%d:%d", stat.Dev, stat.Ino), nil
}
