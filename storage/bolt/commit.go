package bolt

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// commit writes a batch of tasks to the disk and answers each of them, even after a panic.
func (w *writer) commit(tasks []*task) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	all := slices.Clone(tasks)
	defer func() {
		var err error
		guard.Explain(recover(), &err)
		if err != nil {
			w.fail(slices.DeleteFunc(all, func(t *task) bool { return t.answered }), w.setBroken(err))
		}
	}()
	w.commitTogether(w.runnable(tasks), w.commitWithLittleSpace)
}

// runnable returns the tasks that are still to be committed. It answers the others: tasks
// with a context that has ended, deposits if the file is gone, and all tasks if the store is broken.
func (w *writer) runnable(tasks []*task) []*task {
	if slices.ContainsFunc(tasks, func(t *task) bool { return !t.frees() }) {
		_ = w.findFile() // a disk that fails does so again in the commit
	}
	current := tasks[:0]
	for _, t := range tasks {
		switch broken := w.broken.Load(); {
		case broken != nil:
			t.answer(broken.err)
		case w.gone.Load() && !t.frees():
			t.answer(errGone{})
		case t.ctx.Err() != nil:
			t.answer(t.ctx.Err())
		default:
			current = append(current, t)
		}
	}
	return current
}

// commitTogether commits tasks in one transaction and answers each of them. If a task
// fails, the others are committed without it. If the free space is not enough for all
// tasks, it passes them to noSpace.
func (w *writer) commitTogether(tasks []*task, noSpace func([]*task)) {
	for grown, leftRedo := false, false; len(tasks) > 0; {
		if broken := w.broken.Load(); broken != nil { // an earlier commit for the batch has broken the store
			w.fail(tasks, broken.err)
			return
		}
		results := make([]error, len(tasks))
		failed, err := w.tryCommit(tasks, results)
		switch {
		case err == nil:
			w.commits.Add(1)
			w.committedTasks.Add(int64(len(tasks)))
			for i, t := range tasks {
				t.answer(results[i])
			}
			return
		case errors.Is(err, guard.ErrPage):
			w.commitDespiteDamage(tasks)
			return
		case failed >= 0:
			tasks[failed].answer(err)
			tasks = append(tasks[:failed], tasks[failed+1:]...)
		case errors.Is(err, berrors.ErrMaxSizeReached) && !grown:
			// The commit needed more pages than estimated, as the removal of much
			// expired mail does, or a longer run of free pages than the file has.
			grown = true
			if w.space.Grow(diskspace.MaxGrowth) != nil {
				w.space.SetFragmented()
			}
		case isNoSpace(err) && w.store.redo != nil && !leftRedo:
			leftRedo = true
			_ = w.leaveRedo() // the next try meets the reason
		case isNoSpace(err):
			noSpace(tasks)
			return
		default:
			w.failWrite(tasks, results, err)
			return
		}
	}
}

// commitWithLittleSpace commits each task by itself. The tasks that free pages come first,
// because each is small enough for the free space that deposits leave alone.
func (w *writer) commitWithLittleSpace(tasks []*task) {
	for _, t := range tasks {
		if t.frees() {
			w.commitTogether([]*task{t}, w.failNoSpace)
		}
	}
	for _, t := range tasks {
		if !t.frees() {
			w.commitAfterExpiry(t)
		}
	}
}

// maxExpiryCommits is how many commits may remove expired records for one deposit. Other
// callers wait meanwhile.
const maxExpiryCommits = 16

// commitAfterExpiry removes expired records until the free space is enough for t, and
// commits t.
func (w *writer) commitAfterExpiry(t *task) {
	for range maxExpiryCommits {
		w.countFreedPages()
		if _, err := w.space.Reserve(t.pages + commitPages); err == nil {
			break
		}
		removed := 0
		err := w.commitOwn(0, func(t *txn) (err error) {
			removed, err = t.expire(maxAcknowledged)
			return err
		})
		if err != nil || removed == 0 {
			break
		}
	}
	w.commitTogether([]*task{t}, w.failNoSpace)
}

// commitOwn commits a task of the leader itself, which needs the given number of pages.
func (w *writer) commitOwn(pages int64, work func(*txn) error) error {
	t := &task{ctx: context.Background(), outcome: make(chan error, 1), pages: pages, bytes: int(pages) * pageBytes, work: work}
	w.commitTogether([]*task{t}, w.failNoSpace)
	return <-t.outcome
}

// countFreedPages makes bbolt count the pages that the last commit freed, which it does
// when the next write transaction begins.
func (w *writer) countFreedPages() {
	if w.checkpoint() != nil {
		return
	}
	if tx, err := w.store.db.Begin(true); err == nil {
		w.warn(tx.Rollback())
		w.warn(w.space.Measure(w.store.db))
	}
}

func (w *writer) failNoSpace(tasks []*task) {
	for _, t := range tasks {
		t.answer(w.noSpaceError(t))
	}
}

// failWrite answers the tasks of a record or a commit that may be on the disk or not, and stops all writing.
func (w *writer) failWrite(tasks []*task, results []error, cause error) {
	w.markFailed(tasks, results)
	w.fail(tasks, w.setBroken(cause))
}

// fail answers all tasks with the same error.
func (w *writer) fail(tasks []*task, err error) {
	for _, t := range tasks {
		t.answer(err)
	}
}

// tryCommit runs tasks in one transaction, and logs or commits it. If a task is refused, its error is in
// results and the other tasks are committed. After any other error the transaction is rolled
// back; failed is then the index of the task that caused it, or -1.
//
// Disk space is reserved only after all tasks have run, so that a deposit that exceeds a
// cap does not make the file grow.
func (w *writer) tryCommit(tasks []*task, results []error) (failed int, err error) {
	failed = -1
	defer guard.Recover(&err)
	w.store.first.Touch()
	tx, err := layered.Begin(w.store.db, w.store.durable.Overlay())
	if err != nil {
		return failed, err
	}
	defer w.rollback(tx)
	if w.changes != nil {
		tx.WillChange = w.changes.Add
	}
	if !w.mayLog(tasks) {
		if err := w.store.toFile(tx); err != nil {
			return failed, err
		}
	}
	t, err := newTxn(tx, w.store)
	if err != nil {
		return failed, err
	}
	var pages int64
	for i, task := range tasks {
		results[i] = task.work(t)
		switch {
		case results[i] == nil:
			pages += task.pages
		case !isRefusal(results[i]):
			return i, results[i]
		}
	}
	if !tx.Changed() { // a batch of refusals costs no sync
		t.keepCounted()
		return failed, nil
	}
	if err := t.finish(w.store.age); err != nil {
		return failed, err
	}
	began := time.Now()
	if err := w.save(tx, len(tasks), pages); err != nil {
		return failed, err
	}
	w.expectCallers(tasks, time.Since(began))
	w.wantsRedo = isSmall(tasks) && !t.forced && slices.ContainsFunc(tasks, func(t *task) bool { return !t.isBookkeeping })
	return failed, nil
}

// save makes the changes of some tasks in tx durable: by a record if it can, and else by a commit. Their deposits need
// the given number of pages.
func (w *writer) save(tx *layered.Tx, tasks int, needed int64) error {
	s := w.store
	if logged, err := w.tryRecord(tx, tasks); logged || err != nil {
		return err
	}
	if tx.Collects() {
		if err := s.toFile(tx); err != nil {
			return err
		}
	}
	if err := s.markRedo(tx); err != nil {
		return err
	}
	if needed > 0 {
		needed += tx.MaxPages()
	}
	return w.sync(tx, needed)
}

// isRefusal reports whether err means that a task was refused, and has changed nothing.
func isRefusal(err error) bool {
	_, revision := errors.AsType[*storage.RevisionError](err)
	return revision || errors.Is(err, storage.ErrFull) || errors.Is(err, storage.ErrGone) || errors.Is(err, storage.ErrChanged)
}

// withRollback returns an error with the text of err that is no refusal. A task returns it if it has already written
// something, because the writer commits what a refused task has written.
func withRollback(err error) error { return errors.New(err.Error()) }

// sync reserves disk space for the deposits in tx, which need the given number of pages, and commits
// tx. Once it returns nil, everything in tx is durable. A transaction without deposits may
// use all free space of the file.
func (w *writer) sync(tx *layered.Tx, needed int64) error {
	defer w.space.Watch.Begin(needed * pageBytes)()
	if err := w.repairFreeListHead(); err != nil {
		return err
	}
	db := w.store.db
	id := tx.ID()
	maxSize := w.space.Size()
	if needed > 0 {
		var err error
		if maxSize, err = w.space.Reserve(needed + commitPages); err != nil {
			return err
		}
		if err := w.writeAhead(tx); guard.IsDiskFull(err) {
			return fmt.Errorf("writing: %w: %w", storage.ErrDiskFull, err)
		} else if err != nil {
			return err
		}
	}
	db.MaxSize = int(maxSize) // bbolt must not grow the file beyond what is reserved
	if err := guard.Do(func() error { return w.store.durable.Commit(tx) }); err != nil {
		visible := isVisible(db, id)
		if !visible {
			w.store.durable.Release()
		}
		if errors.Is(err, guard.ErrPage) && visible {
			return fmt.Errorf("after writing: %v", err)
		}
		if guard.IsDiskFull(err) && !visible {
			return fmt.Errorf("writing: %w: %w", storage.ErrDiskFull, err)
		}
		return err
	}
	w.committed = id
	w.stuck.Store(false)
	w.synced = time.Now()
	w.warn(w.space.Measure(db))
	w.freeList = pages.Head{}
	return nil
}

// writeAhead spares later commits a sync of the file system. A commit with an overlay is rare, and long enough without.
func (w *writer) writeAhead(tx *layered.Tx) error {
	if tx.MaxPages() > 0 {
		return nil
	}
	return w.space.WriteAhead(tx.Size())
}

// isVisible reports whether bbolt shows the transaction. After a failed sync it may:
// some file systems notice only then that they are full.
func isVisible(db *bbolt.DB, id int) (visible bool) {
	err := layered.View(db, nil, func(tx *layered.Tx) error {
		visible = tx.ID() >= id
		return nil
	})
	return visible || err != nil
}

// rollback ends tx unless it was committed.
func (w *writer) rollback(tx *layered.Tx) {
	w.store.noteChanges.rollback()
	if err := tx.Rollback(); err != nil && !errors.Is(err, berrors.ErrTxClosed) {
		w.warn(err)
	}
}

// isNoSpace reports whether a commit failed for lack of space in the file and left the store as it was.
func isNoSpace(err error) bool {
	_, cannotGrow := errors.AsType[diskspace.Failure](err)
	return cannotGrow || errors.Is(err, storage.ErrDiskFull) || errors.Is(err, berrors.ErrMaxSizeReached)
}

func (w *writer) warn(err error) {
	if err != nil {
		w.log.Warn("the free space of the store could not be measured", "cause", err)
	}
}

// ErrAddressSpace means that a 32-bit program cannot make the file larger. It wraps storage.ErrDiskFull.
var ErrAddressSpace = diskspace.ErrAddressSpace

// CanGrow returns ErrAddressSpace if a file of this size is so near the limit of a 32-bit program that a deposit may be
// refused.
func CanGrow(size int64) error {
	if !diskspace.CanMap(size, size+diskspace.MaxGrowth, diskspace.MapLimit()) {
		return ErrAddressSpace
	}
	return nil
}

// noSpaceError returns why a task has found no space. The first time that the reason is not the disk, it logs that.
func (w *writer) noSpaceError(t *task) error {
	err := w.space.Shortage((t.pages + commitPages) * pageBytes)
	if errors.Is(err, ErrAddressSpace) && !w.limitLogged {
		w.limitLogged = true
		w.log.Warn("deposits are refused until mail is removed; lower the caps, or use a 64-bit system", "cause", err)
	}
	return err
}
