package pickup

import (
	"encoding/json"
	"os"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

// Lines is a Store that writes each message to a file, a pipe or a terminal as one line of
// JSON, with the same members as in the relay's answer. The lines are in ASCII: an envelope
// may have control characters for the terminal.
type Lines struct {
	Out *os.File
}

// Save writes one line.
func (l Lines) Save(m client.Message) error {
	encoder := json.NewEncoder(terminal.JSON(l.Out))
	encoder.SetEscapeHTML(false)
	return encoder.Encode(m)
}

// Sync syncs a regular file. Lines in a pipe are its reader's to keep.
func (l Lines) Sync() error {
	stat, err := l.Out.Stat()
	if err != nil || !stat.Mode().IsRegular() {
		return err
	}
	return l.Out.Sync()
}
