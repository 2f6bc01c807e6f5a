package pickup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/storage/durable"
)

// lockFolder returns a file in the folder that nobody else can open. Unlike the file of package filelock, it goes away with
// its process, so other programs find only the messages, and can remove the folder once it is empty.
func lockFolder(path string) (*os.File, error) {
	lock := filepath.Join(path, ".fetching")
	name, err := windows.UTF16PtrFromString(lock)
	if err != nil {
		return nil, err
	}
	const flags = windows.FILE_ATTRIBUTE_HIDDEN | windows.FILE_FLAG_DELETE_ON_CLOSE
	for tries := 1; ; tries++ {
		switch file, err := windows.CreateFile(name, windows.GENERIC_READ|windows.DELETE, 0, nil, windows.OPEN_ALWAYS, flags, 0); {
		case err == nil:
			return os.NewFile(uintptr(file), lock), nil
		case errors.Is(err, windows.ERROR_SHARING_VIOLATION):
			return nil, fmt.Errorf("%s: %w", path, ErrBusy)
		case !errors.Is(err, windows.ERROR_ACCESS_DENIED) || tries == 20:
			return nil, &fs.PathError{Op: "open", Path: lock, Err: err}
		}
		time.Sleep(10 * time.Millisecond) // access is also denied while the file of the last pickup goes away
	}
}

func (f *Folder) syncNames() error { return durable.SyncNames(f.path) }

// syncHeld opens the file again, because Windows syncs only what is open for writing.
func (f *Folder) syncHeld(_ *os.File, name string) error {
	file, err := f.root.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// rename waits for a virus scanner, which os.Root does not.
func (f *Folder) rename(from, to string) error {
	return durable.Rename(filepath.Join(f.path, from), filepath.Join(f.path, to))
}
