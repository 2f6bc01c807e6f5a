package backups

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// A FUSE disk learns of a close a little later, and may refuse to read the file until then.
const (
	readTries = 50
	readPause = 100 * time.Millisecond
)

// ReadBack ends the writing, reads the backup again from its disk, and returns an error unless it has the given SHA-256.
// The caller calls it before Finish.
func (b *File) ReadBack(want []byte) error {
	if err := b.endWriting(); err != nil {
		return err
	}
	got, err := sumOf(b.File.Name())
	for try := 1; try < readTries && mayBeOpen(err); try++ {
		time.Sleep(readPause)
		got, err = sumOf(b.File.Name())
	}
	if err != nil {
		return fmt.Errorf("the disk cannot read back what was written: %w", err)
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("the disk of %s returned different data than was written: replace the disk", filepath.Dir(b.path))
	}
	return nil
}

// mayBeOpen reports whether a disk answers like this for a file that it believes to be open for writing.
func mayBeOpen(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.EBUSY) || errors.Is(err, unix.ETXTBSY)
}

// sumOf returns the SHA-256 of a file as its disk has it.
func sumOf(path string) ([]byte, error) {
	f, err := openToRead(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // otherwise the kernel answers from its cache
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return sum.Sum(nil), err
}

// openToRead opens a backup. Another user may have put a link or a named pipe in its place.
func openToRead(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
}
