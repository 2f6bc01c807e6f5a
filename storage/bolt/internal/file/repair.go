package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/pagecache"
	"github.com/holdmail/holdmail/storage/internal/late"
)

const (
	// repairPause is the time between two attempts to open the file again. A disk that was reset is back
	// after some seconds.
	repairPause = 20 * time.Second

	// maxRepairWait is how long a caller waits for the end of a repair.
	maxRepairWait = 2 * time.Second
)

// failure is why the store does not write.
type failure struct {
	err  error         // what the callers get
	over chan struct{} // closed when err no longer applies
}

// failedCommit is a commit that may have reached the disk although it has failed.
type failedCommit struct {
	id       int
	missing  bool          // the file was without it when it was opened again
	repaired chan struct{} // closed when missing is final, and the disk has accepted another commit
}

// markFailed tells the tasks of a commit that has failed how they can learn their outcome. It must come before setBroken.
func (w *writer) markFailed(tasks []*task, results []error) {
	if w.committed == 0 {
		return
	}
	w.failed = &failedCommit{id: w.committed + 1, repaired: make(chan struct{})}
	for i, t := range tasks {
		t.failed, t.result = w.failed, results[i]
	}
}

// isKept waits for the end of the repair, and reports whether a commit that has failed is on the disk.
func (w *writer) isKept(c *failedCommit) bool {
	select {
	case <-c.repaired:
		return !c.missing
	case <-time.After(late.MaxSearch):
	case <-w.running.Done():
	}
	return false
}

// setBroken stops all writing, and returns the error for the callers. It is called when a commit fails
// for any reason but a lack of space. What is on the disk is then unknown, above all after a failed
// sync. Writing goes on when the file has been opened again.
func (w *writer) setBroken(cause error) error {
	err := fmt.Errorf("%w: %w", storage.ErrReopening, cause)
	if w.broken.CompareAndSwap(nil, &failure{err, make(chan struct{})}) {
		w.log.Error("writing to the store failed; opening its file again", "cause", cause)
		w.failures.add()
		w.repairs.Go(func() { w.repair(cause) })
	}
	return err
}

// repair opens the file again until that succeeds or the store is closed.
func (w *writer) repair(cause error) {
	for {
		w.pauseAfterFailures(cause)
		err := w.run(&task{ctx: w.running, alone: w.file.reopen})
		switch {
		case err == nil:
			w.log.Info("the store's file is intact, and writing continues")
			failed := w.failed
			w.failed = nil
			w.setState(nil)
			if failed != nil {
				close(failed.repaired)
			}
			return
		case w.running.Err() != nil:
			return
		}
		w.log.Error("the store's file could not be opened again", "cause", err)
		w.failures.add()
		w.setState(fmt.Errorf("%w: %w", storage.ErrReopening, err)) // the file may be open for reading
		cause = err
		if w.failures.pause() == 0 {
			w.sleep(w.file.opts.RepairPause)
		}
	}
}

// pauseAfterFailures makes the store read-only for a while if there were too many failures.
func (w *writer) pauseAfterFailures(cause error) {
	pause := w.failures.pause()
	if pause == 0 {
		return
	}
	w.log.Error("writing has failed too often, so the store is read-only: check the disk, and restart the relay",
		"failures", maxFailures, "next attempt in", pause.Round(time.Second), "cause", cause)
	w.setState(fmt.Errorf("%w: %w", storage.ErrBroken, cause))
	w.sleep(pause)
	w.setState(fmt.Errorf("%w: %w", storage.ErrReopening, cause))
}

// setState changes why the store does not write; nil means that it writes.
func (w *writer) setState(err error) {
	var next *failure
	if err != nil {
		next = &failure{err, make(chan struct{})}
	}
	close(w.broken.Swap(next).over)
}

// sleep returns early if the store is closed.
func (w *writer) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-w.running.Done():
	}
}

// awaitAttempt waits for the end of a short attempt to open the file again.
func (w *writer) awaitAttempt() {
	if f := w.broken.Load(); f != nil {
		select {
		case <-f.over:
		case <-time.After(maxRepairWait):
		}
	}
}

// awaitRepair returns nil when the store writes, or the reason why it does not. It waits for a short repair.
func (w *writer) awaitRepair(ctx context.Context) error {
	limit := time.After(maxRepairWait)
	for {
		f := w.broken.Load()
		if f == nil {
			return nil
		}
		if errors.Is(f.err, storage.ErrBroken) {
			return f.err
		}
		select {
		case <-f.over:
		case <-ctx.Done():
			return ctx.Err()
		case <-limit:
			return f.err
		}
	}
}

// reopen opens the store's file again after a failed write, and checks it. It must be called between two
// commits. If the file can only be read, reopen returns an error, and reading goes on. After any other
// error reading is impossible, too.
//
// A failed sync marks the pages that it could not write as written, and readers see them although the
// disk does not have them. Therefore reopen drops the file's cached pages, and reads the disk.
//
// What is in memory stays valid: the age of the store, and the overlay. The
// commit of skipUsedIDs voids a record that has failed.
func (f *File) reopen() error {
	f.writer.endRedo()
	before, err := f.writer.space.File().Stat()
	if err != nil {
		return err
	}
	if err := f.closeFile(); err != nil {
		return err
	}
	if err := pagecache.Drop(f.path); err != nil {
		return err
	}
	if err := Verify(f.writer.running, f.path, f.opts.Log); err != nil {
		return Judge(f.writer.running, f.path, boltfile.Store, err)
	}
	if err := f.openAgain(before); err != nil {
		return errors.Join(err, f.openForReading())
	}
	return nil
}

func (f *File) openAgain(before os.FileInfo) error {
	db, err := f.openCurrent()
	if err != nil {
		return err
	}
	if err := f.resume(db, before); err != nil {
		return errors.Join(err, db.Close())
	}
	return nil
}

// openForReading makes it possible to read from a disk that accepts no writes.
func (f *File) openForReading() error {
	db, err := openReadOnly(f.path)
	if err != nil {
		return err
	}
	if err := layered.View(db, f.durable.Overlay(), f.checkUnchanged); err != nil {
		return errors.Join(err, db.Close())
	}
	f.replacing.Lock()
	defer f.replacing.Unlock()
	f.db = db
	return nil
}

// closeFile closes the file after the last reader. Later readers get an error.
func (f *File) closeFile() error {
	f.replacing.Lock()
	defer f.replacing.Unlock()
	return f.closeLocked()
}

func (f *File) closeLocked() error {
	f.durable.Release()
	err := f.first.Unmap()
	f.first = nil
	return errors.Join(err, f.db.Close())
}

// resume continues with db, which must be the file that the store had before.
func (f *File) resume(db *bbolt.DB, before os.FileInfo) error {
	now, err := os.Stat(f.path)
	if err != nil {
		return err
	}
	if !os.SameFile(before, now) && f.writer.committed != 0 {
		return errReplaced
	}
	if err := layered.View(db, f.durable.Overlay(), f.checkUnchanged); err != nil {
		return err
	}
	if err := f.useFile(db); err != nil {
		return err
	}
	return f.skipUsedIDs()
}

// checkUnchanged returns an error unless tx is the last acknowledged commit, or the one after it, whose
// outcome was unknown.
func (f *File) checkUnchanged(tx *layered.Tx) error {
	if !bytes.Equal(tx.Bucket(format.HeadBucket).Get(format.SecretKey), f.secret) {
		return errReplaced
	}
	switch last, found := f.writer.committed, tx.ID(); {
	case last == 0: // replaceFile has put another file in its place
	case found < last:
		return fmt.Errorf("the disk has lost commits that it had confirmed: the last is %d, and it should be %d: %w", found, last, storage.ErrDamaged)
	case found > last+1:
		return errors.New("another process has changed the file: restart the relay")
	}
	if failed := f.writer.failed; failed != nil && tx.ID() < failed.id {
		failed.missing = true
	}
	f.tables.Reload(tx)
	return nil
}

// skippedIDs is more than one commit can use.
const skippedIDs = 1 << 20

// skipUsedIDs commits for the first time after a failure, which shows that the disk accepts writes. Readers may have seen
// what the failed commit has added, although that is not on the disk. Its ids are never used again.
func (f *File) skipUsedIDs() error {
	skip := func(tx *layered.Tx, _ Work) error { return format.SkipIDs(tx, skippedIDs) }
	_, err := f.writer.tryCommit([]*task{{Run: skip}}, make([]error, 1))
	return err
}

const (
	// After maxFailures within failureWindow the store is read-only until the first of them is older.
	maxFailures   = 3
	failureWindow = 10 * time.Minute
)

// failureLog counts failed writes, and failed attempts to open the file again.
type failureLog struct {
	mu    sync.Mutex // guards the fields below
	total int
	last  [maxFailures]time.Time // the times of the last failures, in a ring: total%maxFailures is the oldest
}

func (l *failureLog) add() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last[l.total%maxFailures] = time.Now()
	l.total++
}

// pause returns how long the store must not write, because there were too many failures.
func (l *failureLog) pause() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.total < maxFailures {
		return 0
	}
	return max(0, failureWindow-time.Since(l.last[l.total%maxFailures]))
}

// summary returns the number of failures and the time of the last one.
func (l *failureLog) summary() (total int, last time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total, l.last[(l.total+maxFailures-1)%maxFailures]
}
