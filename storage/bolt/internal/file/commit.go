package file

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
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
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
// with a context that has ended, tasks with Pages if the file is gone, and all tasks if the store is broken.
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
			// The commit needed more pages than estimated, as much
			// upkeep does, or a longer run of free pages than the file has.
			grown = true
			if w.space.Grow(diskspace.MaxGrowth) != nil {
				w.space.SetFragmented()
			}
		case isNoSpace(err) && w.file.redo != nil && !leftRedo:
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
// because each is small enough for the space that the file keeps for removals.
func (w *writer) commitWithLittleSpace(tasks []*task) {
	for _, t := range tasks {
		if t.frees() {
			w.commitTogether([]*task{t}, w.failNoSpace)
		}
	}
	for _, t := range tasks {
		if !t.frees() {
			w.commitWithNewRoom(t)
		}
	}
}

// commitPages is how many pages a commit needs besides the Pages of its tasks: those of the head, and of the upkeep.
const commitPages = 96

// maxRoomCommits is how many commits may make room for one task. Other callers wait meanwhile.
const maxRoomCommits = 16

// commitWithNewRoom lets the tables make room until the free space is enough for t, and commits t.
func (w *writer) commitWithNewRoom(t *task) {
	for range maxRoomCommits {
		w.countFreedPages()
		if _, err := w.space.Reserve(t.Pages + commitPages); err == nil {
			break
		}
		freed := false
		err := w.commitOwn(0, func(_ *layered.Tx, work Work) (err error) {
			freed, err = work.MakeRoom()
			return err
		})
		if err != nil || !freed {
			break
		}
	}
	w.commitTogether([]*task{t}, w.failNoSpace)
}

// commitOwn commits a task of the leader itself, which needs the given number of pages.
func (w *writer) commitOwn(pages int64, run func(*layered.Tx, Work) error) error {
	t := &task{Run: run, Pages: pages, Bytes: int(pages) * pageBytes, IsBookkeeping: true, ctx: context.Background(), outcome: make(chan error, 1)}
	w.commitTogether([]*task{t}, w.failNoSpace)
	return <-t.outcome
}

// countFreedPages makes bbolt count the pages that the last commit freed, which it does
// when the next write transaction begins.
func (w *writer) countFreedPages() {
	if w.checkpoint() != nil {
		return
	}
	if tx, err := w.file.db.Begin(true); err == nil {
		w.warn(tx.Rollback())
		w.warn(w.space.Measure(w.file.db))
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
func (w *writer) tryCommit(tasks []*task, results []error) (failed int, err error) {
	failed = -1
	defer guard.Recover(&err)
	f := w.file
	f.first.Touch()
	tx, err := layered.Begin(f.db, f.durable.Overlay())
	if err != nil {
		return failed, err
	}
	defer w.rollback(tx)
	if w.changes != nil {
		tx.WillChange = w.changes.Add
	}
	if !w.mayLog(tasks) {
		if err := f.toFile(tx); err != nil {
			return failed, err
		}
	}
	isHeadWhole := format.CheckHead(tx) == nil
	work, err := f.tables.Begin(tx, !w.noUpkeep)
	if err != nil {
		return failed, err
	}
	isKept := false
	defer func() { work.End(isKept) }()
	var pages int64 // only these are reserved, so that a refused task does not make the file grow
	for i, t := range tasks {
		switch results[i] = t.Run(tx, work); {
		case results[i] == nil:
			pages += t.Pages
		case !f.tables.IsRefusal(results[i]):
			return i, results[i]
		}
	}
	if tx.Changed() { // a batch of refusals costs no sync
		if err = f.finish(tx, work, isHeadWhole); err == nil {
			err = w.saveBatch(tx, tasks, pages)
		}
	}
	isKept = err == nil
	return failed, err
}

// finish writes what every change of the file contains. A damaged head keeps its wrong checksum.
func (f *File) finish(tx *layered.Tx, work Work, isHeadWhole bool) error {
	if err := work.Finish(); err != nil {
		return err
	}
	if err := f.saveAge(tx); err != nil || !isHeadWhole {
		return err
	}
	return format.SumHead(tx)
}

func (f *File) saveAge(tx *layered.Tx) error {
	return tx.Bucket(format.HeadBucket).Put(format.ClockKey, f.Age.Save())
}

// commitAnyway is a task that makes bbolt commit, even if nothing has changed.
func (f *File) commitAnyway(tx *layered.Tx, _ Work) error {
	tx.NeedCommit()
	return f.saveAge(tx)
}

// saveBatch is save, and notes what the batch says about the next ones.
func (w *writer) saveBatch(tx *layered.Tx, tasks []*task, needed int64) error {
	began := time.Now()
	if err := w.save(tx, needed); err != nil {
		return err
	}
	w.expectCallers(tasks, time.Since(began))
	w.wantsRedo = isSmall(tasks) && slices.ContainsFunc(tasks, func(t *task) bool { return !t.IsBookkeeping })
	return nil
}

// save makes the changes of some tasks in tx durable: by a record if it can, and else by a commit. They need
// the given number of pages.
func (w *writer) save(tx *layered.Tx, needed int64) error {
	f := w.file
	if logged, err := w.tryRecord(tx); logged || err != nil {
		return err
	}
	if tx.Collects() {
		if err := f.toFile(tx); err != nil {
			return err
		}
	}
	if err := f.markRedo(tx); err != nil {
		return err
	}
	if needed > 0 {
		needed += tx.MaxPages()
	}
	return w.sync(tx, needed)
}

// sync reserves disk space for the given number of pages, and commits
// tx. Once it returns nil, everything in tx is durable. A transaction that needs no pages may
// use all free space of the file.
func (w *writer) sync(tx *layered.Tx, needed int64) error {
	defer w.space.Watch.Begin(needed * pageBytes)()
	if err := w.repairFreeListHead(); err != nil {
		return err
	}
	db := w.file.db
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
	if err := guard.Do(func() error { return w.file.durable.Commit(tx) }); err != nil {
		visible := isVisible(db, id)
		if !visible {
			w.file.durable.Release()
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

// noSpaceError returns why a task has found no space. The first time that the reason is not the disk, it logs that.
func (w *writer) noSpaceError(t *task) error {
	err := w.space.Shortage((t.Pages + commitPages) * pageBytes)
	if errors.Is(err, diskspace.ErrAddressSpace) && !w.limitLogged {
		w.limitLogged = true
		w.log.Warn("deposits are refused until mail is removed; lower the caps, or use a 64-bit system", "cause", err)
	}
	return err
}
