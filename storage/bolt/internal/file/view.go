package file

import (
	"bytes"
	"errors"

	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// View calls fn in a read transaction. It sees each change that Do has confirmed, and none that is not on the disk. A
// damaged page ends fn with storage.ErrDamaged. What fn reads is valid only until it returns. fn must not
// call View, because a compaction may be waiting for fn to return. If the file is being opened again after
// a failed write, View waits for a moment.
func (f *File) View(fn func(*layered.Tx) error) error {
	if f.IsClosed() {
		return storage.ErrClosed
	}
	err := f.viewNow(fn)
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		f.writer.awaitAttempt()
		err = f.viewNow(fn)
	}
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		return f.errNotOpen()
	}
	return err
}

func (f *File) viewNow(fn func(*layered.Tx) error) error {
	f.replacing.RLock()
	defer f.replacing.RUnlock()
	return guard.Do(func() error {
		f.first.Touch()
		return f.durable.View(f.db, fn)
	})
}

// KeyBehind returns the first key behind the page that has the place of key, or nil at the end of t. It is always
// greater than key, so a loop over damaged pages ends.
func (f *File) KeyBehind(t layered.Tree, key []byte) []byte {
	space := f.writer.space
	behind := pages.Open(space.File(), space.Size()).Behind(pages.At(t.Root()), key)
	if bytes.Compare(behind, key) <= 0 {
		return nil
	}
	return behind
}

// errNotOpen returns why the store has no open file.
func (f *File) errNotOpen() error {
	if broken := f.writer.broken.Load(); broken != nil && !f.IsClosed() {
		return broken.err
	}
	return storage.ErrClosed
}
