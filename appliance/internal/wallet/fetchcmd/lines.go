package fetchcmd

import (
	"encoding/json"
	"os"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

// jsonLines is a pickup.Store that writes each message to a file, a pipe or a terminal as one line of JSON, with the same
// members as in the relay's answer. The lines are in ASCII: an envelope may have control characters for the terminal.
type jsonLines struct {
	out *os.File
}

// Save writes one line.
func (l jsonLines) Save(m client.Message) error {
	encoder := json.NewEncoder(terminal.JSON(l.out))
	encoder.SetEscapeHTML(false)
	return encoder.Encode(m)
}

// Sync syncs a regular file. Lines in a pipe are its reader's to keep.
func (l jsonLines) Sync() error {
	stat, err := l.out.Stat()
	if err != nil || !stat.Mode().IsRegular() {
		return err
	}
	return l.out.Sync()
}
