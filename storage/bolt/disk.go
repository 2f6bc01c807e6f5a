package bolt

import (
	"errors"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/appliance/durable"
)

// checkDisk returns a Refusal if the disk lacks something that a live store at path needs. The caller checks before it
// puts a file there, because a later start would find that file and not ask again.
func checkDisk(path string) error {
	const advice = ": the database needs another disk, for example with ext4"
	if err := checkInPlace(path); err != nil {
		return &Refusal{err, advice}
	}
	err := durable.SyncNames(filepath.Dir(path))
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return &Refusal{err, advice}
	}
	return nil // the caller meets any other error itself
}

// checkInPlace returns an error if the disk lacks something without which a store at path cannot even be written.
func checkInPlace(path string) error {
	return durable.CheckInPlace(filepath.Dir(path), filepath.Base(path)+temporary)
}
