package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/internal/pagecache"
	"github.com/holdmail/holdmail/storage/durable"
)

// betweenCommits calls fn when no commit is running, and returns its error. Later commits wait for it.
// If ctx ends earlier, or the store has stopped writing, it does not call fn.
func (f *File) betweenCommits(ctx context.Context, fn func() error) error {
	return f.writer.do(ctx, &task{alone: func() error {
		if broken := f.writer.broken.Load(); broken != nil {
			return broken.err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		defer f.writer.space.Watch.Begin(0)()
		return fn()
	}})
}

// replaceFile closes the store's file, and goes on with another that has the same content. dbFile is the descriptor of db. New
// readers wait meanwhile. replaceFile waits for those that are reading.
//
// It must be called between two commits (see betweenCommits). After an error both files are closed, and the caller must
// call setBroken.
func (f *File) replaceFile(db *bbolt.DB, dbFile *os.File) error {
	f.replacing.Lock()
	defer f.replacing.Unlock()
	err := f.closeLocked()
	if err == nil {
		f.dbFile = dbFile
		err = f.useLocked(db)
	}
	if err != nil {
		f.writer.committed = 0
		return fmt.Errorf("replacing the store's file: %w", errors.Join(err, db.Close()))
	}
	return nil
}

// useFile makes db the store's file. The one before must be closed.
func (f *File) useFile(db *bbolt.DB) error {
	f.replacing.Lock()
	defer f.replacing.Unlock()
	return f.useLocked(db)
}

func (f *File) useLocked(db *bbolt.DB) (err error) {
	db.AllocSize = 0 // package diskspace makes the file grow
	if err := f.writer.space.Open(f.path); err != nil {
		return err
	}
	if err := f.writer.space.Measure(db); err != nil {
		return err
	}
	if err := f.writer.setCommitted(db); err != nil {
		return err
	}
	f.db = db
	f.durable.Resume(f.writer.committed)
	f.first, err = pagecache.MapFirstPages(f.writer.space.File())
	return err
}

var (
	errLinked  = errors.New("the file has a second name (a hard link), which would keep the old file")
	errMounted = errors.New("the file is mounted by itself, so no other can take its place: mount its folder instead")
)

// openReplaceable opens the store's file. It returns an error if no other file can take its place.
func (f *File) openReplaceable() (opened *os.File, path string, err error) {
	if path, err = filepath.EvalSymlinks(f.path); err != nil {
		return nil, "", err
	}
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_NLINK, &st); err != nil {
		return nil, "", fmt.Errorf("reading its number of hard links: %w", err)
	}
	switch {
	case st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0:
		return nil, "", errMounted
	case st.Nlink > 1:
		return nil, "", errLinked
	}
	opened, err = os.Open(path)
	return opened, path, err
}

var errReplaced = fmt.Errorf("%w, which has replaced the file: try again", ErrInUse)

// isFileAt returns errReplaced unless f is the file at path.
func isFileAt(f *os.File, path string) error {
	opened, err := f.Stat()
	if err != nil {
		return err
	}
	current, err := os.Stat(path)
	if err == nil && !os.SameFile(opened, current) {
		err = errReplaced
	}
	return err
}

// copyModeAndOwner gives f the permissions and the owner of another file.
func copyModeAndOwner(f, other *os.File) error {
	st, err := other.Stat()
	if err != nil {
		return err
	}
	if err := durable.SetMode(f, st.Mode().Perm()); err != nil {
		return err
	}
	return durable.GiveAway(f, st)
}
