package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

const shownFolder = `%LocalAppData%\holdmail\`

const (
	// EndOfInput is what a person types to end standard input.
	EndOfInput = "Ctrl-Z and Enter"
	// InputLoop names a loop of the shell over the lines of standard input.
	InputLoop = "a script"
)

// TypedPath returns a path from the command line with the home folder for a leading ~. Neither cmd nor Windows PowerShell
// replaces that for a program, which would create a folder named ~.
func TypedPath(path string) string {
	rest, ok := strings.CutPrefix(path, "~")
	home, err := os.UserHomeDir()
	if !ok || err != nil || rest != "" && !os.IsPathSeparator(rest[0]) {
		return path
	}
	return filepath.Join(home, rest)
}

// EndedByInterrupt returns an error if it was Ctrl-C that has ended the input of the console. That looks like Ctrl-Z at
// first, and ends ctx a moment later.
func EndedByInterrupt(ctx context.Context) error {
	times.Sleep(ctx, 300*time.Millisecond)
	return context.Cause(ctx)
}

// beforeQuotedProgram makes PowerShell run a path in quotes, which it would otherwise take for a text.
const beforeQuotedProgram = "& "

// userFolder returns %LocalAppData%. What is in the usual %AppData% follows a user to other computers, and a pairing must not.
func userFolder() (string, error) { return os.UserCacheDir() }

// The old console shows escape codes as text, unless a program asks it to obey them.
func init() {
	for _, f := range []*os.File{os.Stdout, os.Stderr} {
		var mode uint32
		if console := windows.Handle(f.Fd()); windows.GetConsoleMode(console, &mode) == nil {
			_ = windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) // works from Windows 10, as Go does
		}
	}
}

// afterHiddenLine ends a line, which the console does not show while input is hidden.
const afterHiddenLine = "\n"

// hideInput keeps the console from showing what is typed, until show is called.
func hideInput() (show func() error, err error) {
	var old uint32
	console := windows.Handle(os.Stdin.Fd())
	if err := windows.GetConsoleMode(console, &old); err != nil {
		return nil, err
	}
	return func() error { return windows.SetConsoleMode(console, old) }, windows.SetConsoleMode(console, old&^windows.ENABLE_ECHO_INPUT)
}

// streamName fails, because Windows has no journal of systemd.
func streamName(*os.File) (string, error) { return "", errors.ErrUnsupported }
