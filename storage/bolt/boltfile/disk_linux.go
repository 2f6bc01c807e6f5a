package boltfile

import (
	"path/filepath"

	"github.com/holdmail/holdmail/storage/durable"
)

// systemLog is where the system reports the errors of a disk.
const systemLog = "dmesg"

// checkInPlace returns an error if the disk of a file lacks something that bbolt needs.
func checkInPlace(path string) error {
	return durable.CheckInPlace(filepath.Dir(path), filepath.Base(path)+".new-*")
}
