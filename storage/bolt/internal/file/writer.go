package file

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/changes"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/engineinfo"
	"github.com/holdmail/holdmail/storage/internal/late"
)

const batchTasks = 256 // the most tasks of a batch

// A batch is also full when the Bytes or the Pages of its tasks reach one of these.
const (
	BatchBytes = engineinfo.BatchBytes
	BatchPages = 2048
)

// With less than fewTasks tasks, the leader yields up to maxYields times before it commits them.
const (
	fewTasks  = 8
	maxYields = 4
)

// task is a Task on its way through the writer.
type task struct {
	Task
	ctx     context.Context
	outcome chan error

	alone func() error // takes the place of Run if the task must run between two commits

	answered bool // used by the leader only

	// failed is the commit of the task, if that has failed and may be on the disk, and result is the task's outcome if so.
	// The leader sets both before it answers.
	failed *failedCommit
	result error
}

// frees reports whether the task may use the space that the file keeps for removals.
func (t *task) frees() bool { return t.Pages == 0 }

// answer sends the outcome to the task's caller.
func (t *task) answer(err error) {
	t.answered = true
	t.outcome <- err
}

// writer does all writing to the file, one commit at a time. One goroutine, the leader, commits the waiting tasks in
// batches, so that many callers share a sync, and can leave a disk that hangs. A caller gets the outcome of its task only
// after the sync.
type writer struct {
	file  *File
	space *diskspace.Space
	log   *slog.Logger

	mu      sync.Mutex // guards waiting, closed and linger
	waiting []*task
	closed  bool
	linger  linger
	arrived chan struct{} // wakes the leader
	leader  sync.WaitGroup

	limitLogged bool // noSpaceError has logged the limit of the address space; used by the leader only

	changes *changes.Set // what commits change while a compaction is running, or nil; used by the leader only

	noUpkeep   bool        // a damaged page is next to what has expired; used by the leader only
	compacting atomic.Bool // each batch is a commit meanwhile
	wantsRedo  bool        // the last batch was small, and was committed; used by the leader only
	redoEnded  time.Time   // when the last redo log has ended; used by the leader only
	stuck      atomic.Bool // a damaged page keeps the overlay from being committed

	// Number of the last successful commit, or 0 if the file may be another one. Used by the leader only.
	committed  int
	failed     *failedCommit // the commit that has failed, until the repair ends; used by the leader and then by the repair
	synced     time.Time     // when the last successful commit or record since Open ended; used by the leader only
	freeList   pages.Head    // the head of the list of free pages; zero if the file has none
	misfitSize int64         // the file's size in bytes when refit last failed

	broken   atomic.Pointer[failure] // nil while the store can write
	gone     atomic.Bool             // the last task with Pages, or Probe, has not found the file at its path
	failures failureLog
	repairs  sync.WaitGroup
	running  context.Context // ends when the store is closed
	stop     func()
}

func newWriter(f *File) *writer {
	w := &writer{file: f, log: f.opts.Log, arrived: make(chan struct{}, 1)}
	w.running, w.stop = context.WithCancel(context.Background())
	return w
}

func (w *writer) setCommitted(db *bbolt.DB) error {
	err := layered.View(db, nil, func(tx *layered.Tx) error {
		w.committed = tx.ID()
		return nil
	})
	if err != nil {
		return err
	}
	w.freeList, err = w.freeListHead()
	return err
}

// do is File.Do, also for a task that runs alone.
func (w *writer) do(ctx context.Context, t *task) error {
	if w.space.Watch.IsStalled() {
		return storage.ErrNotAnswering
	}
	if w.broken.Load() != nil {
		if err := w.awaitRepair(ctx); err != nil {
			return err
		}
	}
	t.ctx = ctx
	return w.run(t)
}

// run is like do, and does not wait for a repair.
func (w *writer) run(t *task) error {
	t.outcome, t.failed = make(chan error, 1), nil
	err := w.submit(t)
	if err != nil {
		return err
	}
	if t.alone != nil { // its caller would close files that it still uses
		return <-t.outcome
	}
	select {
	case err = <-t.outcome:
	case <-w.space.Watch.Stalled():
		if w.withdraw(t) || !late.Release(t.ctx, storage.ErrNotAnswering) {
			return storage.ErrNotAnswering
		}
		err = <-t.outcome
	}
	if t.failed != nil && late.Release(t.ctx, err) && w.isKept(t.failed) {
		return t.result
	}
	return err
}

// submit adds t to the tasks that wait.
func (w *writer) submit(t *task) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.linger.taskArrived()
	if w.closed {
		return storage.ErrClosed
	}
	w.waiting = append(w.waiting, t)
	w.wake()
	return nil
}

func (w *writer) wake() {
	select {
	case w.arrived <- struct{}{}:
	default:
	}
}

// withdraw drops t, unless the leader has taken it. It reports whether it has dropped t.
func (w *writer) withdraw(t *task) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := len(w.waiting)
	w.waiting = slices.DeleteFunc(w.waiting, func(other *task) bool { return other == t })
	return len(w.waiting) < before
}

// lead does the tasks until the writer is closed and none waits.
func (w *writer) lead() {
	for {
		switch t, closed := w.next(); {
		case t == nil && closed:
			return
		case t == nil:
			<-w.arrived
		case t.alone != nil:
			t.answer(guard.Do(t.alone))
		default:
			w.commit(w.gather(t).tasks)
			w.createRedo()
			w.refitIfGrown()
		}
	}
}

// next takes the first task that waits, if there is one.
func (w *writer) next() (t *task, closed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.waiting) > 0 {
		t, w.waiting = w.waiting[0], w.waiting[1:]
	}
	return t, w.closed
}

// gather returns a batch of first and the waiting tasks. If these are few, it lets other goroutines run, which may bring
// more. That takes no time if the processors are idle, and saves commits if they are busy.
func (w *writer) gather(first *task) *batch {
	b := &batch{}
	b.add(first)
	w.awaitCallers(b)
	for yields := 0; yields < maxYields && len(b.tasks) < fewTasks && !b.full(); yields++ {
		runtime.Gosched()
		w.fill(b)
	}
	return b
}

// awaitCallers fills b for as long as linger says.
func (w *writer) awaitCallers(b *batch) {
	waited := false
	for left := w.fill(b); left > 0; left = w.fill(b) {
		waited = true
		select {
		case <-w.arrived:
		case <-time.After(left):
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.linger.end(waited)
}

// expectCallers tells linger of a commit that has written to the disk.
func (w *writer) expectCallers(tasks []*task, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.linger.committed(tasks, len(w.waiting), took)
}

// fill moves waiting tasks to b until it is full, or the next one must run alone. It returns how long it is worth waiting
// for more.
func (w *writer) fill(b *batch) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.waiting) > 0 && !b.full() && w.waiting[0].alone == nil {
		b.add(w.waiting[0])
		w.waiting = w.waiting[1:]
	}
	if len(w.waiting) > 0 || b.full() {
		return 0
	}
	return w.linger.remaining()
}

// batch is a set of tasks that are committed together.
type batch struct {
	tasks []*task
	bytes int
	pages int64
}

func (b *batch) add(t *task) {
	b.tasks = append(b.tasks, t)
	b.bytes += t.Bytes
	b.pages += t.Pages
}

func (b *batch) full() bool {
	return len(b.tasks) >= batchTasks || b.bytes >= BatchBytes || b.pages >= BatchPages
}

// close refuses new tasks and waits until the earlier ones are committed.
func (w *writer) close() {
	w.stop()
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.wake()
	w.leader.Wait()
	w.repairs.Wait()
}

// IsClosed reports whether Close has been called.
func (f *File) IsClosed() bool {
	w := f.writer
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closed
}
