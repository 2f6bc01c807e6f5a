package guard

import (
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"math/bits"
	"os"
	"sync/atomic"
	"syscall"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
	"github.com/holdmail/holdmail/storage/internal/disk"
)

// Open opens a bbolt file with a CommitAborter as its logger. It also returns the file that bbolt has opened. A new file
// has no copy-on-write. The error is a TooLarge if this program cannot map the file.
func Open(path string, o bbolt.Options) (db *bbolt.DB, f *os.File, err error) {
	if err := CheckSize(path); err != nil {
		return nil, nil, err
	}
	openFile := o.OpenFile
	if openFile == nil {
		openFile = os.OpenFile
	}
	o.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		f, err = openFile(name, flag, mode)
		if err == nil && flag&os.O_CREATE != 0 {
			disk.WriteInPlace(f)
		}
		return f, err
	}
	aborter := NewCommitAborter(path)
	o.Logger = aborter
	err = Do(func() (err error) {
		db, err = bbolt.Open(path, 0o600, &o)
		return err
	})
	if err != nil {
		unlock(f)
		return nil, nil, explainNoMemory(path, err)
	}
	aborter.Enable()
	return db, f, nil
}

// TooLarge means that a file does not fit into the address space of a 32-bit program. It says nothing about the content.
type TooLarge struct{ Bytes int64 }

func (e TooLarge) Error() string {
	return fmt.Sprintf("the file has %d MiB, which is more than a 32-bit program can open", (e.Bytes+1<<20-1)>>20)
}

// CheckSize returns a TooLarge if the size of the file at path does not fit into an int. bbolt would cut off the high
// bits of the size, and use only a part of the file. A file that cannot be examined passes, because opening it fails.
func CheckSize(path string) error {
	if st, err := os.Stat(path); err == nil && st.Size() > math.MaxInt {
		return TooLarge{st.Size()}
	}
	return nil
}

// explainNoMemory returns a TooLarge if bbolt has failed to map a file above 1 GiB in a 32-bit program, and otherwise
// cause. Such a file needs 2 GiB of address space in one piece, which only some kernels leave.
func explainNoMemory(path string, cause error) error {
	if bits.UintSize > 32 || !errors.Is(cause, syscall.ENOMEM) {
		return cause
	}
	if st, err := os.Stat(path); err == nil && st.Size() > 1<<30 {
		return TooLarge{st.Size()}
	}
	return cause
}

// unlock allows other processes to open a file that bbolt could not open. After a panic bbolt has not closed it.
func unlock(f *os.File) {
	if f != nil && filelock.Unlock(f) == nil {
		f.Close()
	}
}

// CommitAborter ends a commit after which bbolt must not read the file.
//
// bbolt answers a failed commit by scanning the whole file, in a goroutine of its own. A page that is damaged, or that
// the disk cannot deliver, would end the process there with a stack trace. bbolt logs the error before it does that, so
// CommitAborter is its logger, and panics with the error. The writer recovers. After an error of the disk it opens the
// file again. After a lack of space it goes on; the pages that the commit would have used are free again after a restart.
type CommitAborter struct {
	*bbolt.DefaultLogger
	path    string
	enabled bool        // set when the file is open
	whole   atomic.Bool // the file was verified since a transaction began
}

// NewCommitAborter returns the logger for the file at path.
func NewCommitAborter(path string) *CommitAborter {
	return &CommitAborter{DefaultLogger: &bbolt.DefaultLogger{Logger: log.New(io.Discard, "", 0)}, path: path}
}

// Enable must be called once the file is open.
func (c *CommitAborter) Enable() { c.enabled = true }

// diskError is what a failed commit panics with.
type diskError struct{ error }

// Debugf is called when a transaction begins.
func (c *CommitAborter) Debugf(string, ...any) { c.whole.Store(false) }

// Errorf panics if one of the values is an error after which bbolt must not scan the file.
func (c *CommitAborter) Errorf(_ string, values ...any) {
	if !c.enabled {
		return
	}
	for _, v := range values {
		if err, ok := v.(error); ok && (isDiskError(err) || isShortOfSpace(err) && !c.isWhole()) {
			panic(diskError{err})
		}
	}
}

// isDiskError reports whether the disk has failed. A full disk has not: the store goes on then.
func isDiskError(err error) bool {
	_, ok := errors.AsType[syscall.Errno](err)
	return ok && !IsDiskFull(err)
}

func isShortOfSpace(err error) bool {
	return IsDiskFull(err) || errors.Is(err, berrors.ErrMaxSizeReached)
}

// isWhole reports whether bbolt can scan the file.
func (c *CommitAborter) isWhole() bool {
	if !c.whole.Load() {
		c.whole.Store(verifyLast(c.path) == nil)
	}
	return c.whole.Load()
}

// IsDiskFull reports whether the disk or the quota is full.
func IsDiskFull(err error) bool { return durable.IsFull(err) }
