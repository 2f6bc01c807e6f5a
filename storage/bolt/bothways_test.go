package bolt

import (
	"bytes"
	"encoding/binary"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/redo"
)

const pageBytes = pages.Size

// bothWays runs a test with the options of a store that commits each batch, and of one that has a redo log.
func bothWays(t *testing.T, test func(*testing.T, Options)) {
	t.Run("without a log", func(t *testing.T) { test(t, OptionsWithoutLog(smallOptions())) })
	t.Run("with a log", func(t *testing.T) { test(t, smallOptions()) })
}

// OptionsWithoutLog returns o for a store that commits each batch.
func OptionsWithoutLog(o Options) Options {
	o.tuning.RedoBytes = file.NoRedo
	return o
}

// OptionsWithShortLog returns o for a store whose redo log is full after two records.
func OptionsWithShortLog(o Options) Options {
	o.tuning.RedoBytes = 2 * redo.BlockBytes
	return o
}

func (o Options) isLogged() bool { return o.tuning.RedoBytes != file.NoRedo }

// onWriter calls fn once on the writer's goroutine, after all that the writer has begun.
func (s *Store) onWriter(t testing.TB, fn func() error) error {
	once := sync.OnceValue(fn)
	return s.do(t.Context(), &task{isBookkeeping: true, work: func(*txn) error { return once() }})
}

// awaitWriter waits for what the writer does after an answer, such as creating the redo log.
func (s *Store) awaitWriter(t testing.TB) {
	_ = s.file.CheckWriting(t.Context()) // a store that is closed or broken does nothing more
}

// Crash returns what a kill would leave of the file while the writer is idle.
func (s *Store) Crash(t testing.TB) []byte {
	t.Helper()
	s.awaitWriter(t)
	return bytesOf(t, s.file.Path())
}

// logState is how far the writer has got.
type logState struct {
	commit, records int        // the last commit, and the records since
	place           redo.Place // zero without a log
}

func (s *Store) logState(t testing.TB) (l logState) {
	t.Helper()
	s.awaitWriter(t)
	must(t, s.file.View(func(tx *layered.Tx) error {
		l.commit, l.records = tx.ID(), int(tx.Version()-int64(tx.ID())<<16)
		if named, ok := format.DecodeRedoHead(tx.Bucket(format.HeadBucket).Get(format.RedoKey)); ok {
			l.place = redo.Place{ID: named.ID, Offset: format.RedoOffset(tx), Bytes: named.Bytes}
		}
		return nil
	}))
	return l
}

func (l logState) hasLog() bool { return l.place != redo.Place{} }

// beginOverlay gives the store a redo log with a record that changes no mail, unless its options rule out a log.
func (s *Store) beginOverlay(t testing.TB) {
	t.Helper()
	if !s.opts.isLogged() {
		return
	}
	for range 2 { // the first may be the commit that the log follows
		must(t, s.do(t.Context(), &task{work: func(t *txn) error { return t.tx.Bucket(format.HeadBucket).Put(format.ClockKey, s.file.Age.Save()) }}))
	}
	s.wantOverlay(t)
}

// wantOverlay fails the test if the store may have a redo log, and its last change is not in one.
func (s *Store) wantOverlay(t testing.TB) {
	t.Helper()
	if s.opts.isLogged() && s.logState(t).records == 0 {
		t.Fatal("the last change is in a commit, want it in the redo log")
	}
}

// commitOverlay puts all changes so far into pages. A redo log stays, and takes the next small change.
func (s *Store) commitOverlay(t testing.TB) {
	t.Helper()
	must(t, s.file.CheckRedo(t.Context()))
}

// changePages commits a change that bypasses the tables.
func (s *Store) changePages(t testing.TB, change func(*layered.Tx) error) {
	t.Helper()
	must(t, s.do(t.Context(), &task{isBookkeeping: true, work: func(t *txn) error {
		t.tx.NeedCommit()
		return change(t.tx)
	}}))
}

// viewPages commits the overlay, and calls fn with bbolt's view of a copy of the file.
func (s *Store) viewPages(t *testing.T, fn func(*bbolt.Tx) error) error {
	t.Helper()
	s.commitOverlay(t)
	db, err := bbolt.Open(writeStore(t, s.Crash(t)), 0o600, boltOptions())
	must(t, err)
	defer db.Close()
	return db.View(fn)
}

// boltOptions are for a test that bypasses the store.
func boltOptions() *bbolt.Options { return &bbolt.Options{PageSize: pageBytes, NoFreelistSync: true} }

func openReadOnly(path string) (*bbolt.DB, error) {
	return bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
}

// inCopy finds a bucket without the overlay.
func inCopy(tx *bbolt.Tx, p format.Path) *bbolt.Bucket {
	b := tx.Bucket(p[0])
	for _, name := range p[1:] {
		b = b.Bucket(name)
	}
	return b
}

// create makes an empty store that has never been open.
func create(path string) error { return file.Build(path, nil, func(string) error { return nil }) }

// countWrites returns how many commits and records fn makes. It misses records that a commit of fn takes in.
func (s *Store) countWrites(t testing.TB, fn func()) int {
	t.Helper()
	before := s.logState(t)
	fn()
	now := s.logState(t)
	if now.commit == before.commit {
		return now.records - before.records
	}
	return now.commit - before.commit + now.records
}

// together makes one batch of tasks, and returns their outcomes. The store must belong to the test's synctest bubble.
func (s *Store) together(t *testing.T, works ...func(*txn) error) []error {
	queued, outcomes := make(chan struct{}), make([]error, len(works))
	var calls sync.WaitGroup
	calls.Go(func() { _ = s.onWriter(t, func() error { <-queued; return nil }) })
	for i, work := range works {
		synctest.Wait()
		calls.Go(func() { outcomes[i] = s.do(t.Context(), &task{work: work}) })
	}
	synctest.Wait()
	close(queued)
	calls.Wait()
	return outcomes
}

// openFailing opens a store and calls fill. Its writes then fail until it has opened its file n more times. If o allows a
// redo log, the first write that fails is that of a record, and the overlay has the changes of fill.
func openFailing(t *testing.T, path string, o Options, n int, fill func(*Store)) *Store {
	t.Helper()
	var opened *os.File
	opens := 0
	o.tuning.RepairPause = time.Millisecond
	o.tuning.OpenFile = func(path string, flag int, mode os.FileMode) (_ *os.File, err error) {
		opens++
		if opens > 1 && opens <= n {
			flag = os.O_RDONLY
		}
		opened, err = os.OpenFile(path, flag, mode)
		return opened, err
	}
	s := mustOpen(t, path, o)
	s.beginOverlay(t)
	fill(s)
	s.wantOverlay(t)
	readOnly, err := os.Open(path)
	must(t, err)
	defer readOnly.Close()
	must(t, s.onWriter(t, func() error { return unix.Dup3(int(readOnly.Fd()), int(opened.Fd()), unix.O_CLOEXEC) }))
	return s
}

// isRedoPage reports whether a page of a file is or was a part of a redo log.
func isRedoPage(raw []byte, page int) bool {
	return bytes.HasPrefix(raw[page*pageBytes:], []byte("\x00log"))
}

// isBranchPage reports whether a page of a file is or was a branch.
func isBranchPage(raw []byte, page int) bool {
	head := raw[page*pageBytes:]
	return binary.LittleEndian.Uint64(head) == uint64(page) && head[8] == 1
}

// pagesToDamage returns the first 58 pages behind the meta pages that are no part of a redo log, and the first 3 that are.
func pagesToDamage(raw []byte) []int {
	var inLog, others []int
	for page := 2; page < len(raw)/pageBytes; page++ {
		if isRedoPage(raw, page) {
			inLog = append(inLog, page)
		} else {
			others = append(others, page)
		}
	}
	return slices.Concat(others[:min(len(others), 58)], inLog[:min(len(inLog), 3)])
}
