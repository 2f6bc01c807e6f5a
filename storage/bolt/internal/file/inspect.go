package file

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// Inspect returns the error with which Open would refuse the file at path for its content, or for a disk that cannot
// read, lock or map it. It changes nothing. The error is ErrInUse if a relay has the store open, and fs.ErrNotExist if
// there is no store.
func Inspect(ctx context.Context, path string) error {
	err := Verify(ctx, path, slog.New(slog.DiscardHandler))
	if err == nil {
		err = ViewClosed(path, LockTimeout, format.CheckHead)
	}
	return openError(ctx, path, err)
}

// ViewClosed calls fn in a read transaction of a store that no process has open, with the changes in its redo log. Like Verify, it refuses a file whose
// first pages are damaged, but it reads only a few pages.
func ViewClosed(path string, wait time.Duration, fn func(*layered.Tx) error) error {
	db, f, size, err := openToInspect(path, wait)
	if err != nil {
		return err
	}
	defer db.Close()
	if _, _, err := inspectTop(pages.Open(f, size)); err != nil {
		return err
	}
	changes, err := readRedo(db, f)
	if err != nil {
		return err
	}
	return layered.View(db, changes, fn)
}

// Verify checks an existing file before anything can write to it: that it is a holdmail
// store, that this program can read its version, and that it is complete.
//
// bbolt trusts the pages of its file. On a damaged one it panics, also in a goroutine of its
// own, or never ends. Therefore Verify reads the pages without bbolt.
//
// A damaged file is refused and left unchanged. bbolt's older meta page could often still
// be used, but it is the store before the last acknowledged commit.
func Verify(ctx context.Context, path string, log *slog.Logger) error {
	db, f, size, err := openToInspect(path, LockTimeout)
	if err != nil {
		return err
	}
	defer db.Close()
	return inspectPages(ctx, pages.Open(&progressReader{file: f, size: size, log: log}, size), size)
}

// trustedBytes is the size from which the pages of a file that was closed in order are not read, except for the list of
// free pages. Reading a smaller one takes a second or two from an SD card.
const trustedBytes = 64 << 20

func inspectPages(ctx context.Context, f *pages.File, size int64) error {
	last, head, err := inspectTop(f)
	if err != nil {
		return err
	}
	version, err := format.ParseVersion(string(head(format.SchemaKey)))
	if err != nil {
		return err
	}
	if size > trustedBytes && format.ClosedBy(head(format.ClosedKey)) == last.Commit {
		return f.VerifyFree(last)
	}
	if log, err := (format.Path{format.RedoBucket}).Read(f, last.Root); err == nil { // a bad sector in it costs only its record
		f.SkipValue(log)
	}
	if err := f.Verify(ctx, last, func(err error) error { return err }); err != nil {
		return err
	}
	for _, p := range format.Trees(version) {
		if _, err := p.Read(f, last.Root); err != nil {
			return err
		}
	}
	return nil
}

// inspectTop returns the last state of a complete file, and a function that returns values of its format.HeadBucket.
func inspectTop(f *pages.File) (last pages.State, head func(key []byte) []byte, err error) {
	if last, err = guard.LastState(f); err != nil {
		return last, nil, err
	}
	if err := f.Complete(last); err != nil {
		return last, nil, err
	}
	found, ok, _, err := f.Find(last.Root, format.HeadBucket)
	if err != nil {
		return last, nil, err
	}
	if !ok || found.Bucket == nil {
		return last, nil, format.ErrNoHead
	}
	return last, func(key []byte) []byte {
		e, _, _, _ := f.Find(*found.Bucket, key) // Verify finds the damage, if there is any
		return e.Value
	}, nil
}

// openToInspect is like openReadOnly, and also returns the file of db and its size. The size is that under the lock, because
// the file may grow while the caller waits.
func openToInspect(path string, wait time.Duration) (db *bbolt.DB, f *os.File, size int64, err error) {
	if _, err := Size(path); err != nil { // bbolt would write to an empty file, and wait at a pipe
		return nil, nil, 0, err
	}
	o := boltOptions()
	o.ReadOnly, o.Timeout, o.OpenFile = true, wait, openInto(&f, nil)
	if db, err = openLocked(path, o); err != nil {
		return nil, nil, 0, err
	}
	st, err := f.Stat()
	if err != nil {
		return nil, nil, 0, errors.Join(err, db.Close())
	}
	return db, f, st.Size(), nil
}

// openReadOnly opens a file that other processes may read, but not open as a store.
func openReadOnly(path string) (*bbolt.DB, error) {
	o := boltOptions()
	o.ReadOnly = true
	return openLocked(path, o)
}

var errEmpty = fmt.Errorf("the file is empty: %w", storage.ErrDamaged)

// Size returns the size of a closed store, or an error if path is no regular file or is empty.
func Size(path string) (int64, error) {
	st, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	if !st.Mode().IsRegular() {
		return 0, errNoFile
	}
	if st.Size() == 0 {
		return 0, errEmpty
	}
	return st.Size(), nil
}

var (
	// ErrInUse means that another process has the store open.
	ErrInUse = errors.New("already in use by another process")

	errNoFile = errors.New("not a regular file")
)

// progressReader reads a file, and logs every ten seconds how much of it was read. A start that only says
// nothing for minutes looks as if it hung.
type progressReader struct {
	file   *os.File
	size   int64
	log    *slog.Logger
	read   int64
	logged time.Time
}

const progressInterval = 10 * time.Second

// ReadAt implements io.ReaderAt.
func (p *progressReader) ReadAt(b []byte, at int64) (int, error) {
	if p.logged.IsZero() {
		p.logged = time.Now()
	}
	p.read += int64(len(b))
	if time.Since(p.logged) > progressInterval {
		p.logged = time.Now()
		p.log.Info("verifying the store", "file", p.file.Name(), "percent", min(99, 100*p.read/p.size))
	}
	return p.file.ReadAt(b, at)
}
