package file

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// recentCommit is how long after a commit Probe makes none of its own.
const recentCommit = 10 * time.Second

// errGone is a storage.ErrBroken. The open file can still be written, but the next start would not find it.
type errGone struct{}

func (errGone) Error() string {
	return "the database file has been removed or replaced, or its disk is no longer mounted"
}
func (errGone) Unwrap() error { return storage.ErrBroken }

// Probe tests that a change would reach the disk. It checks that the file is still at its path, and makes a commit unless
// one has just succeeded and the redo log is empty. A failed commit has the same effects as any other. While the file is
// not at its path, only tasks without Pages are accepted.
func (f *File) Probe(ctx context.Context) error {
	w := f.writer
	err := f.Do(ctx, Task{IsBookkeeping: true, Run: func(tx *layered.Tx, work Work) error {
		w.space.Test(readyBytes)
		if w.findFile() == nil && time.Since(w.synced) < recentCommit && f.durable.Overlay() == nil {
			return nil
		}
		return f.commitAnyway(tx, work)
	}})
	if err == nil && w.gone.Load() {
		return errGone{}
	}
	return err
}

// findFile notes whether the store's file is still at its path. Only the leader calls it.
func (w *writer) findFile() error {
	if w.file.memory != nil {
		return nil
	}
	defer w.space.Watch.Begin(0)()
	err := isFileAt(w.space.File(), w.file.absolute)
	w.gone.Store(errors.Is(err, fs.ErrNotExist) || errors.Is(err, errReplaced))
	return err
}

// Stalled returns a channel that is closed once the disk has exceeded Options.DiskTimeout. A call that reads may then hang
// too. When the disk answers again, Stalled returns a new channel.
func (f *File) Stalled() <-chan struct{} { return f.writer.space.Watch.Stalled() }

// CheckWriting returns nil if a removal could be committed now. It waits for its turn as a removal
// does, and writes nothing. It returns storage.ErrBroken if a restart may help. It returns nil if a damaged page keeps
// the overlay from being committed: the file can still be read, and the next start would refuse the file.
func (f *File) CheckWriting(ctx context.Context) error {
	err := f.Do(ctx, Task{Run: func(*layered.Tx, Work) error { return nil }, IsBookkeeping: true})
	if errors.Is(err, errStuck{}) {
		return nil
	}
	return err
}

// readyBytes is the free space that a small task needs.
const readyBytes = (commitPages + 16) * pageBytes

// Ready returns nil if a small task with Pages could be kept now. Otherwise it returns what that task would get: the disk
// does not answer, has failed, or is full.
func (f *File) Ready() error {
	w := f.writer
	if f.IsClosed() {
		return storage.ErrClosed
	}
	if w.space.Watch.IsStalled() {
		return storage.ErrNotAnswering
	}
	if broken := w.broken.Load(); broken != nil {
		return broken.err
	}
	if w.gone.Load() {
		return errGone{}
	}
	if w.stuck.Load() {
		return errStuck{}
	}
	return w.space.Ready(readyBytes)
}
