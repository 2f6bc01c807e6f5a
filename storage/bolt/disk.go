package bolt

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

const otherDisk = ": the database needs another disk, for example with ext4"

// checkDisk returns a Refusal if the disk lacks something that a live store at path needs. The caller checks before it
// puts a file there, because a later start would find that file and not ask again.
func checkDisk(path string) error {
	if err := checkInPlace(path); err != nil {
		return refuse(err, otherDisk)
	}
	err := durable.SyncNames(filepath.Dir(path))
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return refuse(err, otherDisk)
	}
	return nil // the caller meets any other error itself
}

// checkInPlace returns an error if the disk lacks something without which a store at path cannot even be written.
func checkInPlace(path string) error {
	return durable.CheckInPlace(filepath.Dir(path), filepath.Base(path)+temporary)
}

// openToCopy is like openClosed, and also accepts a disk without locks, on which no process can open a store.
func openToCopy(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if errors.Is(filelock.Try(f, filelock.Shared), filelock.ErrUnsupported) {
		return f, nil
	}
	defer f.Close()
	return openClosed(path)
}
