package pickup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	incoming  = ".incoming" // the file that is being written
	uuidChars = 36          // of a UUID in its usual form, without braces or prefix
)

// ErrBusy means that another pickup uses the folder.
var ErrBusy = errors.New("another fetch is using this folder")

// Folder is a Store that writes each message to a file named after its id. Each file is
// complete, also after a crash. Sync prints the paths of the files that were saved
// since the last Sync.
type Folder struct {
	path  string
	root  *os.Root // keeps every file name inside the folder
	lock  *os.File // keeps other pickups out until it is closed
	out   io.Writer
	saved []string // ids since the last Sync
}

// OpenFolder opens the folder at path and locks it. It creates the folder, for its
// owner alone, if it does not exist. It returns ErrBusy if another pickup has the lock.
// The Folder prints paths to out.
func OpenFolder(path string, out io.Writer) (*Folder, error) {
	if err := durable.MakeFolder(path); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	lock, err := lockFolder(path)
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return &Folder{path: path, root: root, lock: lock, out: out}, nil
}

// Save writes the message to its file. If the file exists, Save leaves it alone: it
// returns nil if the file holds the same bytes, else ErrTaken.
func (f *Folder) Save(m client.Message) error {
	if _, err := uuid.Parse(m.ID); err != nil || len(m.ID) != uuidChars {
		return fmt.Errorf("the relay sent the message id %.40q, want a UUID", m.ID)
	}
	file, err := f.root.Open(m.ID)
	switch {
	case err == nil:
		err = f.compare(file, m)
	case errors.Is(err, fs.ErrNotExist):
		err = f.write(m.ID, m.Envelope)
	}
	if err != nil {
		return err
	}
	f.saved = append(f.saved, m.ID)
	return nil
}

// compare checks that file holds the envelope of m. It closes file.
func (f *Folder) compare(file *os.File, m client.Message) error {
	defer file.Close()
	held, err := io.ReadAll(io.LimitReader(file, int64(len(m.Envelope))+1))
	if err != nil {
		return err
	}
	if string(held) != m.Envelope {
		return fmt.Errorf("the message stays at the relay, and %s is unchanged: %w", filepath.Join(f.path, m.ID), ErrTaken)
	}
	return f.syncHeld(file, m.ID) // another program may have written it
}

// write syncs the contents before the file gets its name. Sync syncs the names.
func (f *Folder) write(name, contents string) error {
	file, err := f.root.OpenFile(incoming, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.WriteString(file, contents)
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return f.rename(incoming, name)
}

// Sync makes the names of the saved files durable and prints their paths.
func (f *Folder) Sync() error {
	if len(f.saved) == 0 {
		return nil
	}
	if err := f.syncNames(); err != nil {
		return err
	}
	for _, id := range f.saved {
		if _, err := fmt.Fprintln(f.out, filepath.Join(f.path, id)); err != nil {
			return err
		}
	}
	f.saved = nil
	return nil
}

// Close removes an incomplete file, which a failed Save or a killed pickup left behind,
// and unlocks the folder.
func (f *Folder) Close() error {
	err := f.root.Remove(incoming)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, f.lock.Close(), f.root.Close())
}
