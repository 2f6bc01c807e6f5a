package bolt

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// recentCommit is how long after a commit Probe makes none of its own.
const recentCommit = 10 * time.Second

// errGone is a storage.ErrBroken. The open file can still be written, but the next start would not find its mail.
type errGone struct{}

func (errGone) Error() string {
	return "the database file has been removed or replaced, or its disk is no longer mounted"
}
func (errGone) Unwrap() error { return storage.ErrBroken }

// Probe tests that mail would reach the disk: it checks that the file is still at its path, and makes a
// commit unless one has just succeeded and the redo log is empty. A failed commit has the same effects as that of a deposit. While the file is not at
// its path, the store refuses deposits, and mail can be fetched and removed.
func (s *Store) Probe(ctx context.Context) error {
	w := s.writer
	err := w.do(ctx, &task{work: func(t *txn) error {
		w.space.Test(readyBytes)
		if w.findFile() == nil && time.Since(w.synced) < recentCommit && s.durable.Overlay() == nil {
			return nil
		}
		return s.commitAnyway(t)
	}})
	if err == nil && w.gone.Load() {
		return errGone{}
	}
	return err
}

// findFile notes whether the store's file is still at its path. Only the leader calls it.
func (w *writer) findFile() error {
	if w.store.memory != nil {
		return nil
	}
	defer w.space.Watch.Begin(0)()
	err := isFileAt(w.space.File(), w.store.absolute)
	w.gone.Store(errors.Is(err, fs.ErrNotExist) || errors.Is(err, errReplaced))
	return err
}

// Stalled returns a channel that is closed once the disk has exceeded Options.DiskTimeout. A call that reads may then hang
// too. When the disk answers again, Stalled returns a new channel.
func (s *Store) Stalled() <-chan struct{} { return s.writer.space.Watch.Stalled() }
