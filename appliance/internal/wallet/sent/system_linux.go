package sent

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/durable"
)

// writeOut sends the content of a file to the disk. Unlike a sync, it neither commits the journal nor flushes the disk.
// It returns only a failure of the disk, which the later sync would no longer report.
func writeOut(f *os.File) error {
	err := unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	if errors.Is(err, unix.EIO) || durable.IsFull(err) {
		return err
	}
	return nil
}
