package fetchcmd

import (
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// savedPaths prints the paths of saved messages, and warns if other users can read the first. Each write is one line.
type savedPaths struct{ checked bool }

// Write implements io.Writer.
func (s *savedPaths) Write(line []byte) (int, error) {
	if !s.checked {
		s.checked = true
		cli.WarnIfReadable(strings.TrimSuffix(string(line), "\n"))
	}
	defer cli.HideTransfers()()
	return os.Stdout.Write(line)
}
