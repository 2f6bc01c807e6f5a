package file

import (
	"errors"
	"fmt"
	"math/bits"
	"os"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/filelock"
)

const pageBytes = pages.Size // it is the same on every machine, because a card can move to a board with larger pages

// LockTimeout is how long Open waits for another process to close the file.
const LockTimeout = time.Second

func boltOptions() *bbolt.Options {
	return &bbolt.Options{
		Timeout:        LockTimeout,
		PageSize:       pageBytes,
		FreelistType:   bbolt.FreelistMapType,
		NoFreelistSync: true, // Close writes the list, which spares the next Open a scan of the file
	}
}

// liveOptions returns the options for the file of an open store.
func liveOptions() *bbolt.Options {
	o := boltOptions()
	o.InitialMmapSize = initialMapBytes()
	return o
}

// initialMapBytes returns how much of a live file bbolt maps at least. It is much, which spares most files a refit,
// unless address space is short.
func initialMapBytes() int {
	var limit unix.Rlimit
	if bits.UintSize == 32 || unix.Getrlimit(unix.RLIMIT_AS, &limit) != nil || limit.Cur != unix.RLIM_INFINITY {
		return 64 << 20
	}
	return 1 << 30
}

// openFunc has the signature of os.OpenFile.
type openFunc = func(name string, flag int, mode os.FileMode) (*os.File, error)

// openInto returns a function that calls open, or os.OpenFile if that is nil, and also stores the file in *f.
func openInto(f **os.File, open openFunc) openFunc {
	if open == nil {
		open = os.OpenFile
	}
	return func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		*f, err = open(name, flag, mode)
		return *f, err
	}
}

// openCurrent opens the file for writing, and sets dbFile.
func (f *File) openCurrent() (*bbolt.DB, error) {
	o := liveOptions()
	o.OpenFile = openInto(&f.dbFile, f.opts.OpenFile)
	if st, err := os.Stat(f.path); err == nil { // bbolt reports why it fails
		o.FreelistType = f.opts.freeListFor(st.Size())
	}
	return openLocked(f.path, o)
}

// openLocked opens a file. While it waits for the file's lock, a restore or a compaction may put another file at
// path. It then returns an error, because the file that it has opened is no longer the store.
func openLocked(path string, o *bbolt.Options) (*bbolt.DB, error) {
	db, f, err := guard.Open(path, *o)
	if errors.Is(err, berrors.ErrTimeout) { // waiting for the file's lock
		return nil, ErrInUse
	}
	if err != nil {
		return nil, err
	}
	if err := isFileAt(f, path); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// OpenToCopy is like openClosed, and also accepts a disk without locks, on which no process can open a store.
func OpenToCopy(path string) (*os.File, error) {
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

// openClosed opens the file of a store that no process has open, and prevents that one opens it.
func openClosed(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	switch err = filelock.Try(f, filelock.Shared); {
	case errors.Is(err, filelock.ErrBusy):
		err = ErrInUse
	case err == nil:
		err = isFileAt(f, path) // a relay may have compacted the store since os.Open
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), f.Close())
	}
	return f, nil
}
