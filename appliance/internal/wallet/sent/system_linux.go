package sent

import (
	"os"

	"golang.org/x/sys/unix"
)

// writeOut sends the content of a file to the disk. Unlike a sync, it neither commits the journal nor flushes the disk.
func writeOut(f *os.File) error {
	return unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
}
