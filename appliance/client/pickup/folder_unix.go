//go:build unix

package pickup

import (
	"errors"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// lockFolder returns the folder itself, locked.
func lockFolder(path string) (*os.File, error) {
	lock, err := filelock.OpenFolder(path)
	if err != nil {
		return nil, err
	}
	if err := filelock.Try(lock, filelock.Exclusive); err != nil {
		if errors.Is(err, filelock.ErrBusy) {
			err = ErrBusy
		}
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), lock.Close())
	}
	return lock, nil
}

func (f *Folder) syncNames() error { return durable.SyncFolder(f.lock) }

func (f *Folder) syncHeld(file *os.File, _ string) error { return file.Sync() }

func (f *Folder) rename(from, to string) error { return f.root.Rename(from, to) }
