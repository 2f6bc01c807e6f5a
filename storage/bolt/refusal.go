package bolt

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// Refusal is an error of Open that another try cannot help: somebody has to do something. The text says what.
type Refusal struct {
	cause  error
	advice string
}

// Error implements error.
func (r *Refusal) Error() string { return r.cause.Error() + r.advice }

// Advice returns the end of the text, which says what to do. A caller that knows more about the machine may replace it.
func (r *Refusal) Advice() string { return r.advice }

// Unwrap returns the underlying error.
func (r *Refusal) Unwrap() error { return r.cause }

// explainRefusal returns a Refusal that says what to do about err, or err if another try may help.
func explainRefusal(path string, err error) error {
	advice := ""
	switch {
	case errors.Is(err, errDamaged), errors.Is(err, errFormat), errors.Is(err, pages.ErrForeign):
		if lack := checkInPlace(path); lack != nil { // such a disk makes a whole file look damaged
			return &Refusal{lack, otherDisk}
		}
		advice = `: check the disk, and restore a backup, or copy what can be read with "holdmail salvage"`
	case errors.Is(err, unix.EROFS):
		advice = ": the disk is mounted read-only, which a disk error may have caused; see dmesg, and mount it for writing"
	case errors.Is(err, fs.ErrPermission):
		advice = fmt.Sprintf(": user %d must own this file and the folder %s, and be allowed to write to both; see chown", os.Geteuid(), filepath.Dir(path))
	case errors.Is(err, unix.ENODEV):
		advice = ": the file system cannot map files into memory, which the store needs; move the folder to a local disk, for example with ext4"
	case errors.Is(err, errForeign), errors.Is(err, errNewer), errors.Is(err, errEmpty), errors.Is(err, errNoFile):
	default:
		return err
	}
	return &Refusal{err, advice}
}
