package bolt

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/redo"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// A small batch is one record in the redo log, and takes one sync. Its changes stay in the overlay, through which
// everybody reads the last commit. Each commit begins with the overlay, and thereby empties the log.

const (
	// A batch is small if its bodies have at most smallBatchBytes, and smallTaskBytes more for each task. A logged body is
	// written twice.
	smallBatchBytes, smallTaskBytes = 16 << 10, 4 << 10

	// The load of an overlay counts each page that its commit replaces, and a third of the new pages, of which more are
	// neighbours on the disk. Senders wait for that commit, so the load is at most batchLoad, and taskLoad more for each
	// task of the batch. That is a few times the load of a commit of the batch alone.
	batchLoad, taskLoad = 24, 3

	// usualRedoBytes is the length of the log. A sender may have to wait until that much is written.
	usualRedoBytes = 512 << 10

	// redoPause is the least time from the end of a log to the next.
	redoPause = time.Minute
)

// liveRedo is the log that the file of an open store has, or may have after a failed commit.
type liveRedo struct {
	writer *redo.Writer // nil once the log takes no more records; the next commit then deletes it
	first  pages.Copies // the page that leads to the log, which that commit reads
}

func (r *liveRedo) isOpen() bool { return r != nil && r.writer != nil }

func isSmall(tasks []*task) bool {
	left := smallBatchBytes
	for _, t := range tasks {
		left += smallTaskBytes - t.bytes
	}
	return left >= 0
}

// isInDoubt reports whether each batch should be a commit.
func (w *writer) isInDoubt() bool { return w.compacting.Load() || w.store.damages.count() > 0 }

// mayLog reports whether a batch should collect its changes for a record.
func (w *writer) mayLog(tasks []*task) bool {
	if w.isInDoubt() {
		w.endRedo()
	}
	return w.store.redo.isOpen() && isSmall(tasks)
}

// endRedo makes the next commit delete the log.
func (w *writer) endRedo() {
	if r := w.store.redo; r.isOpen() {
		r.writer, w.redoEnded = nil, time.Now()
	}
}

// tryRecord writes the changes of tx to the log, and reports whether they are on the disk. Without an error, the caller
// can commit them instead.
func (w *writer) tryRecord(tx *layered.Tx, tasks int) (logged bool, err error) {
	s, record, commit := w.store, tx.Record(), uint64(tx.ID())
	if record == nil || !s.redo.writer.HasRoom(commit, record) || !w.hasRoomForCommit(tx, tasks) {
		return false, nil
	}
	defer w.space.Watch.Begin(int64(len(record)))()
	if err = s.redo.writer.Append(s.dbFile, commit, record); err == nil {
		err = unix.Fdatasync(int(s.dbFile.Fd()))
	}
	if err != nil { // the record may be on the disk, so even a full disk is no refusal
		return false, fmt.Errorf("writing to the redo log: %w", err)
	}
	tx.Logged(s.durable.SetOverlay)
	w.synced = time.Now()
	return true, nil
}

// hasRoomForCommit reports whether a later commit of the overlay will be short, and will find its pages even if the disk
// is full by then. Such a commit leaves the free space for removals alone.
func (w *writer) hasRoomForCommit(tx *layered.Tx, tasks int) bool {
	if replaced, added := tx.Load(); replaced+added/3 > batchLoad+tasks*taskLoad {
		return false
	}
	return w.space.CheckDisk(0) == nil && w.space.Grow(tx.MaxPages()*pageBytes+readyBytes) == nil
}

// createRedo gives the file a log, if a batch has just been committed that could have used one. After a failure, each batch
// stays a commit.
func (w *writer) createRedo() {
	s, wanted := w.store, w.wantsRedo
	w.wantsRedo = false
	isUsable := w.broken.Load() == nil && !w.gone.Load() && !w.isInDoubt()
	if !wanted || !isUsable || s.redo != nil || s.opts.redoBytes < 0 || time.Since(w.redoEnded) < redoPause {
		return
	}
	need := int64(s.opts.redoBytes/pageBytes + 1)
	if w.space.CheckDisk(0) != nil || w.space.Grow((need+commitPages)*pageBytes+readyBytes) != nil {
		return
	}
	log, content := redo.New(s.names.Secret[:], s.opts.redoBytes)
	s.redo = &liveRedo{writer: log}
	err := guard.Do(func() error {
		return w.commitOwn(need, func(t *txn) error {
			if !s.redo.isOpen() { // an earlier try has failed, and no head would name the log
				return nil
			}
			t.tx.NeedCommit()
			return format.PutRedo(t.tx, content)
		})
	})
	if err == nil && s.redo.isOpen() {
		err = s.viewNow(w.findRedo)
	}
	if err != nil {
		w.endRedo()
	}
}

// findRedo prepares a new log for records.
func (w *writer) findRedo(tx *layered.Tx) error {
	r := w.store.redo
	r.writer.Offset = format.RedoOffset(tx)
	// Linux may have cached the commit's large write in pieces of up to 2 MiB, and could write a whole one for each record.
	const piece = 2 << 20
	_ = unix.Fadvise(int(w.space.File().Fd()), r.writer.Offset/piece*piece, 2*piece, unix.FADV_DONTNEED) // it is only advice
	return tx.Bucket(format.RedoBucket).CopyToFree(&r.first)
}

// markRedo is the last change before each commit. It makes the records in the log count no longer, or deletes the log.
func (s *Store) markRedo(tx *layered.Tx) error {
	if s.redo == nil {
		return nil
	}
	return format.ChangeHead(tx, func(tx *layered.Tx) error {
		if log := s.redo.writer; log != nil {
			return tx.Bucket(format.HeadBucket).Put(format.RedoKey, format.RedoHead{ID: log.ID, Bytes: log.Bytes, Commit: uint64(tx.ID())}.Encode())
		}
		tx.OnDurable(func() { s.redo = nil })
		if !tx.Bucket(format.RedoBucket).Exists() {
			return nil
		}
		if err := s.repaired(s.redo.first.PutBack(s.dbFile)); err != nil {
			return err
		}
		return format.DeleteRedo(tx)
	})
}

// toFile makes a transaction write to the file, beginning with its overlay.
func (s *Store) toFile(tx *layered.Tx) error {
	if err := s.repaired(tx.ToFile(s.dbFile)); err != nil {
		return err
	}
	format.PackLogs(tx)
	return nil
}

// repaired reports pages that were put back, and returns err.
func (s *Store) repaired(count int, err error) error {
	if count > 0 {
		s.damaged("a page that the last changes need, which is now repaired", storage.ErrDamaged)
	}
	return err
}

// update is updateHead for a store whose writer is not running.
func (s *Store) update(change func(*layered.Tx) error) error {
	return guard.Do(func() error {
		tx, err := layered.Begin(s.db, s.durable.Overlay())
		if err != nil {
			return err
		}
		defer tx.Rollback() // fails after the commit
		if err := s.toFile(tx); err != nil {
			return err
		}
		if err := format.ChangeHead(tx, change); err != nil {
			return err
		}
		if err := s.markRedo(tx); err != nil {
			return err
		}
		defer s.durable.Release()
		return s.durable.Commit(tx)
	})
}

// errStuck is a storage.ErrDamaged. The changes in the log are safe, and can be read.
type errStuck struct{}

func (errStuck) Error() string {
	return "a damaged page keeps all changes from being written: stop the relay, and run holdmail salvage"
}
func (errStuck) Unwrap() error { return storage.ErrDamaged }

// checkpoint commits the overlay, and the end of the log, unless there is neither. Only the leader calls it.
func (w *writer) checkpoint() error {
	s := w.store
	if s.durable.Overlay() == nil && (s.redo == nil || s.redo.isOpen()) {
		return nil
	}
	if broken := w.broken.Load(); broken != nil {
		return broken.err
	}
	switch _, err := w.tryCommit([]*task{{work: s.commitAnyway}}, make([]error, 1)); {
	case err == nil || isNoSpace(err):
		return err
	case errors.Is(err, guard.ErrPage):
		s.damaged("a page that the last changes need", err)
		w.stuck.Store(true)
		return errStuck{}
	default:
		return w.setBroken(err)
	}
}

// leaveRedo commits the overlay, and deletes the log.
func (w *writer) leaveRedo() error {
	w.endRedo()
	return w.checkpoint()
}

// checkRedo reports a log that a crash would find damaged. It then commits the overlay, so that a check reads the file.
func (s *Store) checkRedo(ctx context.Context) {
	_ = s.betweenCommits(ctx, func() error { // a store that cannot write is checked with its overlay
		if s.redo.isOpen() {
			found := redo.Read(s.dbFile, s.redo.writer.Place, s.names.Secret[:], uint64(s.writer.committed))
			if len(found.Records) != s.durable.Overlay().Records() {
				s.damaged("the redo log, whose changes are now written again", storage.ErrDamaged)
			}
		}
		return s.writer.checkpoint()
	})
}
