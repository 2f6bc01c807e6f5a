package wallet

import (
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// IsTerminal is like cli.IsTerminal, and includes the terminals that are pipes.
func IsTerminal(f *os.File) bool { return cli.IsTerminal(f) || isPseudoTerminal(pipeName(f)) }

// isPseudoTerminal reports whether a pipe with this name is a terminal of Cygwin or MSYS2, such as that of Git Bash.
func isPseudoTerminal(pipe string) bool {
	parts := strings.Split(pipe, "-")
	return len(parts) >= 5 && (parts[0] == `\msys` || parts[0] == `\cygwin`) && strings.HasPrefix(parts[2], "pty") && parts[4] == "master"
}
