package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/redo"
)

// bothWays runs a test with the options of a store that commits each batch, and of one that has a redo log.
func bothWays(t *testing.T, test func(*testing.T, Options)) {
	t.Run("without a log", func(t *testing.T) { test(t, OptionsWithoutLog(smallOptions())) })
	t.Run("with a log", func(t *testing.T) { test(t, smallOptions()) })
}

// OptionsWithoutLog returns o for a store that commits each batch.
func OptionsWithoutLog(o Options) Options {
	o.redoBytes = noRedo
	return o
}

// OptionsWithShortLog returns o for a store whose redo log is full after two records.
func OptionsWithShortLog(o Options) Options {
	o.redoBytes = 2 * redo.BlockBytes
	return o
}

// OpenMemoryWithLog is OpenMemory with the redo log that o asks for. Its syncs take no time.
func OpenMemoryWithLog(o Options) (*Store, error) {
	f, err := createInMemory()
	if err != nil {
		return nil, err
	}
	path := fmt.Sprint("/proc/self/fd/", f.Fd())
	if err := initialize(path); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	s, err := openFile(path, o)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	s.memory = f
	return s, nil
}

func (o Options) isLogged() bool { return o.redoBytes != noRedo }

// beginOverlay gives the store a redo log with a record that changes no mail, unless its options rule out a log.
func (s *Store) beginOverlay(t testing.TB) {
	t.Helper()
	if !s.opts.isLogged() {
		return
	}
	for range 2 { // the first may be the commit that the log follows
		must(t, s.writer.do(t.Context(), &task{work: func(t *txn) error { return t.tx.Bucket(format.HeadBucket).Put(format.ClockKey, s.age.Save()) }}))
	}
	s.wantOverlay(t)
}

// wantOverlay fails the test if the store may have a redo log, and its last change is not in one.
func (s *Store) wantOverlay(t testing.TB) {
	t.Helper()
	s.awaitWriter(t)
	if s.opts.isLogged() && s.durable.Overlay() == nil {
		t.Fatal("the last change is in a commit, want it in the redo log")
	}
}

// awaitWriter waits for what the writer does after an answer, such as creating the redo log.
func (s *Store) awaitWriter(t testing.TB) {
	_ = s.betweenCommits(t.Context(), func() error { return nil }) // a store that is closed or broken does nothing more
}

// Crash returns what a kill would leave of the file while the writer is idle.
func (s *Store) Crash(t testing.TB) []byte {
	t.Helper()
	s.awaitWriter(t)
	return bytesOf(t, s.path)
}

// commitOverlay puts all changes so far into pages. A redo log stays, and takes the next small change.
func (s *Store) commitOverlay(t testing.TB) {
	t.Helper()
	must(t, s.betweenCommits(t.Context(), s.writer.checkpoint))
}

// changePages commits the overlay, and then a change that bypasses the store.
func (s *Store) changePages(t testing.TB, change func(*bbolt.Tx) error) {
	t.Helper()
	s.commitOverlay(t)
	must(t, s.db.Update(change))
}

// countWrites returns how many commits and records fn makes. It misses records that a commit of fn takes in.
func (s *Store) countWrites(t testing.TB, fn func()) int {
	t.Helper()
	last := func() (commit, records int) {
		must(t, s.betweenCommits(t.Context(), func() error {
			return s.viewNow(func(tx *layered.Tx) error {
				commit, records = tx.ID(), s.durable.Overlay().Records()
				return nil
			})
		}))
		return commit, records
	}
	commitBefore, recordsBefore := last()
	fn()
	commit, records := last()
	if commit == commitBefore {
		return records - recordsBefore
	}
	return commit - commitBefore + records
}

// openFailing opens a store whose writes fail until it has opened its file more than n times. If o allows a redo log, the
// first write that fails is that of a record, and the overlay has the changes of fill.
func openFailing(t *testing.T, path string, o Options, n int64, fill func(*Store)) *Store {
	t.Helper()
	failing := failingOpens(n)
	if !o.isLogged() {
		s := mustOpen(t, path, o)
		fill(s)
		must(t, s.Close())
		return mustOpen(t, path, OptionsWithoutLog(failing))
	}
	s := mustOpen(t, path, o)
	s.beginOverlay(t)
	fill(s)
	s.wantOverlay(t)
	readOnly, err := failing.openFile(path, os.O_RDWR, 0)
	must(t, err)
	defer readOnly.Close()
	must(t, s.betweenCommits(t.Context(), func() error {
		s.opts.openFile, s.opts.repairPause = failing.openFile, failing.repairPause
		return unix.Dup3(int(readOnly.Fd()), int(s.dbFile.Fd()), unix.O_CLOEXEC)
	}))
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
