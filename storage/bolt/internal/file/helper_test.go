package file

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func noProgress(int64) {}

// arrayBytes is the Tuning.MaxArrayBytes of the tests.
const arrayBytes = 16 << 20

func testOptions() Options {
	return Options{Clock: clock.NewFake(time.Now()), DiskTimeout: 10 * time.Minute, MaxArrayBytes: arrayBytes}
}

func withoutLog(o Options) Options {
	o.RedoBytes = NoRedo
	return o
}

func (o Options) isLogged() bool { return o.RedoBytes != NoRedo }

// bothWays runs a test with the options of a file that commits each batch, and of one that has a redo log.
func bothWays(t *testing.T, test func(*testing.T, Options)) {
	t.Run("without a log", func(t *testing.T) { test(t, withoutLog(testOptions())) })
	t.Run("with a log", func(t *testing.T) { test(t, testOptions()) })
}

func openFake(ctx context.Context, path string, o Options) (*fake, error) {
	s := &fake{}
	_, err := Open(ctx, path, o, s.load)
	return s, err
}

func mustOpen(t *testing.T, path string, o Options) *fake {
	t.Helper()
	s, err := openFake(t.Context(), path, o)
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func newPath(t *testing.T) string { return filepath.Join(t.TempDir(), "holdmail.db") }

func mustOpenMemory(t *testing.T) *fake {
	t.Helper()
	s := &fake{}
	_, err := OpenMemory(testOptions(), s.load)
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// newFileOnDisk returns the path of a file with some values. It was closed in order, or is what a crash would leave.
func newFileOnDisk(t *testing.T, closed bool) string {
	t.Helper()
	s := mustOpen(t, newPath(t), testOptions())
	for i := range 50 {
		s.mustPut(t, bytes.Repeat([]byte{byte('a' + i%26)}, 100*(i+1)), fmt.Sprint("ann", i%7))
	}
	if !closed {
		return s.crash(t)
	}
	must(t, s.Close())
	return s.path
}

// between calls fn after all that the writer has begun, and while the writer waits.
func (s *fake) between(t *testing.T, fn func()) {
	t.Helper()
	must(t, s.betweenCommits(t.Context(), func() error { fn(); return nil }))
}

// crash returns the path of what a kill would leave of the file.
func (s *fake) crash(t *testing.T) (path string) {
	t.Helper()
	path = newPath(t)
	must(t, s.betweenCommits(t.Context(), func() error {
		return sparsetest.Copy(path, io.NewSectionReader(s.writer.space.File(), 0, s.writer.space.Size()))
	}))
	return path
}

func (s *fake) mustPut(t *testing.T, value []byte, name string) (keys []string) {
	t.Helper()
	keys, err := s.put(t.Context(), value, name)
	must(t, err)
	return keys
}

// mustRun commits a task without Pages.
func (s *fake) mustRun(t *testing.T, change func(*layered.Tx) error) {
	t.Helper()
	must(t, s.Do(t.Context(), Task{Run: func(tx *layered.Tx, _ Work) error { return change(tx) }}))
}

func (s *fake) mustRemove(t *testing.T, keys []string) {
	t.Helper()
	must(t, s.remove(t.Context(), keys))
}

func (s *fake) keys(t *testing.T, name string) []string {
	t.Helper()
	keys, _, err := s.list(name)
	must(t, err)
	return keys
}

func wantValues(t *testing.T, s *fake, name string, want ...[]byte) {
	t.Helper()
	if _, got, err := s.list(name); err != nil || !slices.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("%s has %.20q, %v; want %.20q", name, got, err, want)
	}
}

// wantWhole fails the test unless all pages of the file are whole, and none is both used and free.
func wantWhole(t *testing.T, s *fake) {
	t.Helper()
	must(t, Inspect(t.Context(), s.crash(t)))
}

func mustCompact(t *testing.T, s *fake) {
	t.Helper()
	_, err := s.Compact(t.Context())
	must(t, err)
}

// beginOverlay gives the file a redo log with a record that changes no value, unless its options rule out a log.
func (s *fake) beginOverlay(t *testing.T) {
	t.Helper()
	if !s.opts.isLogged() {
		return
	}
	for range 2 { // the first may be the commit that the log follows
		s.mustRun(t, s.saveAge)
	}
	if s.durable.Overlay() == nil {
		t.Fatal("the last change is in a commit, want it in the redo log")
	}
}

// countWrites returns how many commits and records fn makes. It misses records that a commit of fn takes in.
func (s *fake) countWrites(t *testing.T, fn func()) int {
	t.Helper()
	last := func() (commit, records int) {
		s.between(t, func() { commit, records = s.writer.committed, s.durable.Overlay().Records() })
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

// failWrites makes writes fail until the file has been opened n more times.
func (s *fake) failWrites(t *testing.T, n int64) {
	t.Helper()
	readOnly, err := os.Open(s.path)
	must(t, err)
	defer readOnly.Close()
	must(t, s.betweenCommits(t.Context(), func() error {
		s.opts.OpenFile = func(path string, flag int, mode os.FileMode) (*os.File, error) {
			if n--; n > 0 {
				flag = os.O_RDONLY
			}
			return os.OpenFile(path, flag, mode)
		}
		return unix.Dup3(int(readOnly.Fd()), int(s.dbFile.Fd()), unix.O_CLOEXEC)
	}))
}

// damage changes the bytes of a closed file.
func damage(t *testing.T, path string, change func(raw []byte) []byte) {
	t.Helper()
	raw, err := os.ReadFile(path)
	must(t, err)
	must(t, sparsetest.WriteFile(path, change(raw)))
}

// damageValue overwrites the first page of a large value in an open file.
func (s *fake) damageValue(t *testing.T, key string) {
	t.Helper()
	must(t, s.CheckRedo(t.Context())) // it commits the overlay
	must(t, s.View(func(tx *layered.Tx) error {
		page := valuesOf(tx).Bucket([]byte(key)).Root()
		_, err := s.writer.space.File().WriteAt(bytes.Repeat([]byte{0xff}, pageBytes), int64(page)*pageBytes)
		return err
	}))
}

func fileBytes(t *testing.T, path string) int64 {
	t.Helper()
	size, err := Size(path)
	must(t, err)
	return size
}
