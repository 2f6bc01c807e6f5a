package file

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
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/redo"
)

// A small batch is one record in the redo log, and takes one sync. Its changes stay in the overlay, through which
// everybody reads the last commit. Each commit begins with the overlay, and thereby empties the log.

const (
	// A batch is small if its bodies have at most smallBatchBytes, and smallTaskBytes more for each task. A logged body is
	// written twice.
	smallBatchBytes, smallTaskBytes = 16 << 10, 4 << 10

	// usualRedoBytes is the length of the log. A longer one lets more deposits share each leaf that its commit writes, but a
	// caller may have to wait for that commit.
	usualRedoBytes = redo.Size

	// redoPause is the usual Tuning.RedoPause.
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
		left += smallTaskBytes - t.Bytes
	}
	return left >= 0
}

// isInDoubt reports whether each batch should be a commit.
func (w *writer) isInDoubt() bool { return w.compacting.Load() || w.file.Damages.Count() > 0 }

// mayLog reports whether a batch should collect its changes for a record.
func (w *writer) mayLog(tasks []*task) bool {
	if w.isInDoubt() {
		w.endRedo()
	}
	return w.file.redo.isOpen() && isSmall(tasks)
}

// endRedo makes the next commit delete the log.
func (w *writer) endRedo() {
	if r := w.file.redo; r.isOpen() {
		r.writer, w.redoEnded = nil, time.Now()
	}
}

// tryRecord writes the changes of tx to the log, and reports whether they are on the disk. Without an error, the caller
// can commit them instead.
func (w *writer) tryRecord(tx *layered.Tx) (logged bool, err error) {
	f, record, commit := w.file, tx.Record(), uint64(tx.ID())
	if record == nil || !f.redo.writer.HasRoom(commit, record) || !w.hasRoomForCommit(tx) {
		return false, nil
	}
	defer w.space.Watch.Begin(int64(len(record)))()
	if err = f.redo.writer.Append(f.dbFile, commit, record); err == nil {
		err = unix.Fdatasync(int(f.dbFile.Fd()))
	}
	if err != nil { // the record may be on the disk, so even a full disk is no refusal
		return false, fmt.Errorf("writing to the redo log: %w", err)
	}
	tx.Logged(f.durable.SetOverlay)
	w.synced = time.Now()
	return true, nil
}

// hasRoomForCommit reports whether a later commit of the overlay will find its pages even if the disk is full by then. Such
// a commit leaves the free space for removals alone.
func (w *writer) hasRoomForCommit(tx *layered.Tx) bool {
	return w.space.CheckDisk(0) == nil && w.space.Grow(tx.MaxPages()*pageBytes+readyBytes) == nil
}

// createRedo gives the file a log, if a batch has just been committed that could have used one. After a failure, each batch
// stays a commit.
func (w *writer) createRedo() {
	f, wanted := w.file, w.wantsRedo
	w.wantsRedo = false
	isUsable := w.broken.Load() == nil && !w.gone.Load() && !w.isInDoubt()
	if !wanted || !isUsable || f.redo != nil || f.opts.RedoBytes < 0 || time.Since(w.redoEnded) < f.opts.RedoPause {
		return
	}
	need := int64(f.opts.RedoBytes/pageBytes + 1)
	if w.space.CheckDisk(0) != nil || w.space.Grow((need+commitPages)*pageBytes+readyBytes) != nil {
		return
	}
	log, content := redo.New(f.secret, f.opts.RedoBytes)
	f.redo = &liveRedo{writer: log}
	err := guard.Do(func() error {
		return w.commitOwn(need, func(tx *layered.Tx, _ Work) error {
			if !f.redo.isOpen() { // an earlier try has failed, and no head would name the log
				return nil
			}
			tx.NeedCommit()
			return format.PutRedo(tx, content)
		})
	})
	if err == nil && f.redo.isOpen() {
		err = f.viewNow(w.findRedo)
	}
	if err != nil {
		w.endRedo()
	}
}

// findRedo prepares a new log for records.
func (w *writer) findRedo(tx *layered.Tx) error {
	r := w.file.redo
	r.writer.Offset = format.RedoOffset(tx)
	// Linux may have cached the commit's large write in pieces of up to 2 MiB, and could write a whole one for each record.
	const piece = 2 << 20
	_ = unix.Fadvise(int(w.space.File().Fd()), r.writer.Offset/piece*piece, 2*piece, unix.FADV_DONTNEED) // it is only advice
	return tx.Bucket(format.RedoBucket).CopyToFree(&r.first)
}

// markRedo is the last change before each commit. It makes the records in the log count no longer, or deletes the log.
func (f *File) markRedo(tx *layered.Tx) error {
	if f.redo == nil {
		return nil
	}
	return format.ChangeHead(tx, func(tx *layered.Tx) error {
		if log := f.redo.writer; log != nil {
			return tx.Bucket(format.HeadBucket).Put(format.RedoKey, format.RedoHead{ID: log.ID, Bytes: log.Bytes, Commit: uint64(tx.ID())}.Encode())
		}
		tx.OnDurable(func() { f.redo = nil })
		if !tx.Bucket(format.RedoBucket).Exists() {
			return nil
		}
		if err := f.repaired(f.redo.first.PutBack(f.dbFile)); err != nil {
			return err
		}
		return format.DeleteRedo(tx)
	})
}

// toFile makes a transaction write to the file, beginning with its overlay.
func (f *File) toFile(tx *layered.Tx) error {
	if err := f.repaired(tx.ToFile(f.dbFile)); err != nil {
		return err
	}
	format.PackLogs(tx)
	return nil
}

// repaired reports pages that were put back, and returns err.
func (f *File) repaired(count int, err error) error {
	if count > 0 {
		f.Damages.Add("a page that the last changes need, which is now repaired", storage.ErrDamaged)
	}
	return err
}

// errStuck is a storage.ErrDamaged. The changes in the log are safe, and can be read.
type errStuck struct{}

func (errStuck) Error() string {
	return "a damaged page keeps all changes from being written: stop the relay, and run holdmail salvage"
}
func (errStuck) Unwrap() error { return storage.ErrDamaged }

// checkpoint commits the overlay, and the end of the log, unless there is neither. Only the leader calls it.
func (w *writer) checkpoint() error {
	f := w.file
	if f.durable.Overlay() == nil && (f.redo == nil || f.redo.isOpen()) {
		return nil
	}
	if broken := w.broken.Load(); broken != nil {
		return broken.err
	}
	switch _, err := w.tryCommit([]*task{{Run: f.commitAnyway, IsBookkeeping: true}}, make([]error, 1)); {
	case err == nil || isNoSpace(err):
		return err
	case errors.Is(err, guard.ErrPage):
		f.Damages.Add("a page that the last changes need", err)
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

// CheckRedo reports a log that a crash would find damaged. It then commits the overlay, so that a check reads the file.
func (f *File) CheckRedo(ctx context.Context) error {
	return f.betweenCommits(ctx, func() error {
		if f.redo.isOpen() {
			found := redo.Read(f.dbFile, f.redo.writer.Place, f.secret, uint64(f.writer.committed))
			if len(found.Records) != f.durable.Overlay().Records() {
				f.Damages.Add("the redo log, whose changes are now written again", storage.ErrDamaged)
			}
		}
		return f.writer.checkpoint()
	})
}
