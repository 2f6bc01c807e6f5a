package bolt

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/redo"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

func smallOptions() Options {
	return Options{
		Caps:       storage.Caps{RecipientBytes: 64 << 20, TotalBytes: 64 << 20, RecipientMessages: 1 << 20, TotalMessages: 1 << 20, Challenges: 10},
		MessageTTL: time.Hour, ChallengeTTL: time.Minute, Clock: clock.NewFake(time.Now()),
		Hooks:   storage.HookCaps{Deliveries: 1 << 20, Bytes: 64 << 20, HookDeliveries: 1 << 20, HookBytes: 64 << 20},
		HookTTL: time.Hour, Policies: storage.PolicyCaps{Bytes: 4 << 20, SourceBytes: 1 << 20}, DiskTimeout: 10 * time.Minute}
}

func mustOpen(t testing.TB, path string, o Options) *Store {
	t.Helper()
	s, err := Open(path, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// newStoreFile returns the path of a store with some mail. It was closed in order, or it is a
// copy of the open file, as a crash would leave it.
func newStoreFile(t testing.TB, closed bool) string {
	t.Helper()
	return newStoreFileWith(t, smallOptions(), closed)
}

// newStoreFileWith is newStoreFile with other options. If they allow a redo log, a crash leaves the last messages in it.
func newStoreFileWith(t testing.TB, o Options, closed bool) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, o)
	for i := range 50 {
		if i == 47 {
			s.commitOverlay(t)
		}
		s.mustAdd(t, bytes.Repeat([]byte{byte('a' + i%26)}, 100*i), fmt.Sprint("ann", i%7))
	}
	s.wantOverlay(t)
	if closed {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		return path
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	crashed := path + "-crashed"
	if err := sparsetest.WriteFile(crashed, raw); err != nil {
		t.Fatal(err)
	}
	return crashed
}

func TestOpenRefuses(t *testing.T) {
	write := func(raw []byte) func(*testing.T) string {
		return func(t *testing.T) string {
			path := filepath.Join(t.TempDir(), "holdmail.db")
			if err := sparsetest.WriteFile(path, raw); err != nil {
				t.Fatal(err)
			}
			return path
		}
	}
	for _, tt := range []struct {
		name string
		make func(*testing.T) string
		want string // a part of the error
	}{
		{"an empty file", write(nil), "empty"},
		{"a file of another kind", write(bytes.Repeat([]byte("mail "), 10_000)), "not a bbolt file"},
		{"a short file", write([]byte("x")), "not a bbolt file"},
		{"a folder", func(t *testing.T) string { return t.TempDir() }, "not a regular file"},
		{"another program's bbolt file", func(t *testing.T) string {
			path := filepath.Join(t.TempDir(), "theirs.db")
			db, err := bbolt.Open(path, 0o600, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if err := db.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte("theirs")); return err }); err != nil {
				t.Fatal(err)
			}
			return path
		}, "another program"},
		{"a newer store", func(t *testing.T) string {
			path := newStoreFile(t, true)
			db, err := bbolt.Open(path, 0o600, boltOptions())
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if err := db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(format.HeadBucket).Put(format.SchemaKey, []byte("12")) }); err != nil {
				t.Fatal(err)
			}
			return path
		}, "version 12, and this holdmail reads version 11"},
		{"a truncated store", func(t *testing.T) string {
			path := newStoreFile(t, false)
			if err := os.Truncate(path, 5*pageBytes); err != nil {
				t.Fatal(err)
			}
			return path
		}, "truncated"},
		{"a truncated store without a log", func(t *testing.T) string {
			path := newStoreFileWith(t, OptionsWithoutLog(smallOptions()), false)
			must(t, os.Truncate(path, 5*pageBytes))
			return path
		}, "truncated"},
		{"a path in a missing folder", func(t *testing.T) string {
			return filepath.Join(t.TempDir(), "nowhere", "holdmail.db")
		}, "no such file"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := tt.make(t)
			before, _ := os.ReadFile(path)
			s, err := Open(path, smallOptions())
			if err == nil {
				s.Close()
				t.Fatal("Open succeeded")
			}
			if !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), path) {
				t.Errorf("Open: %v; want %q and the path in it", err, tt.want)
			}
			if after, _ := os.ReadFile(path); !bytes.Equal(before, after) {
				t.Error("the file was changed")
			}
		})
	}
}

// A power cut can overwrite pages on a bad SD card. Open returns an error, or succeeds if the
// page was not in use. It never panics.
func TestOpenOfDamagedPages(t *testing.T) { bothWays(t, testOpenOfDamagedPages) }

func testOpenOfDamagedPages(t *testing.T, o Options) {
	path := newStoreFileWith(t, o, false)
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	refused := 0
	for _, page := range pagesToDamage(raw) {
		for _, fill := range []byte{0, 0xff} {
			bad := bytes.Clone(raw)
			copy(bad[page*pageBytes:], bytes.Repeat([]byte{fill}, pageBytes))
			if err := sparsetest.WriteFile(path, bad); err != nil {
				t.Fatal(err)
			}
			s, err := Open(path, o)
			if err != nil {
				refused++
				continue
			}
			for range s.Mailbox().List(t.Context(), "ann1", "") {
			}
			s.Close()
		}
	}
	if refused == 0 {
		t.Error("Open refused no damaged file")
	}
}

func TestOpenReturnsErrInUse(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	mustOpen(t, path, smallOptions())
	if s, err := Open(path, smallOptions()); !errors.Is(err, ErrInUse) {
		t.Errorf("a second Open = %v, %v; want %v", s, err, ErrInUse)
	}
}

func TestAFileThatGrowsDuringTheWaitForItsLockIsWhole(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	viewed := make(chan error, 1)
	go func() { viewed <- viewClosed(path, time.Minute, format.CheckHead) }()
	for range 4 {
		s.mustAdd(t, make([]byte, 2<<20), "ann")
	}
	must(t, s.Close())
	must(t, <-viewed)
}

func TestConcurrentCreate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	if err := os.WriteFile(path+".new-left", []byte("left by a power cut"), 0o600); err != nil {
		t.Fatal(err)
	}
	folder, err := MakeTemporaryFolder(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "holdmail.db"), []byte("left as well"), 0o600); err != nil {
		t.Fatal(err)
	}
	var g sync.WaitGroup
	for range 4 {
		g.Go(func() {
			s, err := Open(path, smallOptions())
			if err == nil {
				s.mustAdd(t, []byte("kept"), "ann")
				err = s.Close()
			}
			if err != nil && !errors.Is(err, ErrInUse) {
				t.Errorf("Open: %v", err)
			}
		})
	}
	g.Wait()
	files, err := filepath.Glob(path + "*")
	if err != nil || len(files) != 1 {
		t.Errorf("files %v, %v; want only the store", files, err)
	}
	if st, err := os.Stat(path); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("the store's mode is %v, %v; want 0600", st.Mode(), err)
	}
}

func listIDs(t testing.TB, s *Store, recipient string) (ids []string) {
	t.Helper()
	for m, err := range s.Mailbox().List(t.Context(), recipient, "") {
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, m.ID)
	}
	return ids
}

func TestFailedTaskDoesNotFailItsBatch(t *testing.T) {
	bothWays(t, testFailedTaskDoesNotFailItsBatch)
}

func testFailedTaskDoesNotFailItsBatch(t *testing.T, o Options) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.beginOverlay(t)
	errTask := errors.New("this task fails")
	tasks := make([]*task, 5)
	for i := range tasks {
		tasks[i] = &task{ctx: t.Context(), outcome: make(chan error, 1), work: func(x *txn) error {
			if _, err := x.mail.append(newAddition("ann", fmt.Append(nil, "message ", i))); err != nil {
				return err
			}
			if i == 2 {
				return errTask
			}
			return nil
		}}
	}
	s.writer.commitTogether(slices.Clone(tasks), s.writer.failNoSpace)
	for i, task := range tasks {
		if err := <-task.outcome; (err == nil) != (i != 2) || err != nil && err != errTask {
			t.Errorf("task %d: %v", i, err)
		}
	}
	if got, err := s.Recount(t.Context()); err != nil || got.Messages != 4 {
		t.Errorf("the totals are %+v, %v; want 4 messages", got, err)
	}
}

// The bound for the pages of an overlay is four times its size, and must not be applied to the log itself.
func TestANewLogMakesTheFileGrowByItsOwnSize(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	before := s.writer.space.Size()
	s.beginOverlay(t)
	if grown := s.writer.space.Size() - before; grown > redo.Size {
		t.Errorf("the file has grown by %d bytes, want at most %d", grown, redo.Size)
	}
}

func TestBodyRemovedWhileItIsRead(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	ids := s.mustAdd(t, make([]byte, 10*format.PieceBytes), "ann")
	for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
		if err != nil {
			t.Fatal(err)
		}
		n, err := m.Body.WriteTo(writerFunc(func(p []byte) (int, error) {
			if _, err := s.Mailbox().Remove(t.Context(), "ann", ids); err != nil {
				t.Error(err)
			}
			return len(p), nil
		}))
		if !errors.Is(err, storage.ErrGone) || n != format.PieceBytes {
			t.Errorf("WriteTo = %d, %v; want %d and %v", n, err, format.PieceBytes, storage.ErrGone)
		}
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// An open transaction would keep freed pages from being used again, and the file would grow.
func TestNoTransactionIsOpenWhileTheCallerHasAMessage(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	s.mustAdd(t, make([]byte, 1<<20), "ann")
	for range s.Mailbox().List(t.Context(), "ann", "") {
		for range 200 {
			ids := s.mustAdd(t, make([]byte, 64<<10), "bob")
			if _, err := s.Mailbox().Remove(t.Context(), "bob", ids); err != nil {
				t.Fatal(err)
			}
		}
	}
	if size := s.writer.space.Size(); size > 8<<20 {
		t.Errorf("the file grew to %d bytes for 1 MiB of mail", size)
	}
}

// A task that meets a damaged page fails alone. After a panic of the writer itself all callers get an answer. The
// store goes on.
func TestPanicDuringCommit(t *testing.T) { bothWays(t, testPanicDuringCommit) }

func testPanicDuringCommit(t *testing.T, o Options) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.beginOverlay(t)
	for want, task := range map[error]*task{
		storage.ErrDamaged:   {ctx: t.Context(), work: func(*txn) error { panic("damaged page") }},
		storage.ErrReopening: {}, // without a context, the writer itself panics
	} {
		if err := s.writer.run(task); !errors.Is(err, want) {
			t.Errorf("a panic: %v; want %v", err, want)
		}
		s.mustAdd(t, []byte("kept"), "ann")
	}
}

func newAddition(recipient string, body []byte) addition {
	owners := []format.Owner{format.OwnerOf(recipient)}
	return addition{owners: owners, persons: owners, body: body, checksum: format.Checksum(body)}
}

// damage changes the bytes of a file.
func damage(t testing.TB, path string, change func(raw []byte) []byte) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err == nil {
		err = sparsetest.WriteFile(path, change(raw))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A Refusal ends the service, so it must say what to do, and the file must stay as it is.
func TestOpenSaysWhatToDoAboutADamagedFile(t *testing.T) {
	bothWays(t, testOpenSaysWhatToDoAboutADamagedFile)
}

func testOpenSaysWhatToDoAboutADamagedFile(t *testing.T, o Options) {
	for name, change := range map[string]func(raw []byte) []byte{
		"truncated":              func(raw []byte) []byte { return raw[:5*pageBytes] },
		"zeros instead of pages": func(raw []byte) []byte { clear(raw[2*pageBytes:]); return raw },
		"zeros instead of the first page": func(raw []byte) []byte {
			clear(raw[:pageBytes])
			return raw
		},
		"wrong magic numbers": func(raw []byte) []byte {
			raw[16], raw[pageBytes+16] = 0, 0
			return raw
		},
		"branches that lead to themselves": func(raw []byte) []byte {
			for at := 2 * pageBytes; at < len(raw); at += pageBytes {
				if isBranchPage(raw, at/pageBytes) {
					binary.LittleEndian.PutUint64(raw[at+16+8:], uint64(at/pageBytes))
				}
			}
			return raw
		},
	} {
		for _, closed := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", closed ", closed), func(t *testing.T) {
				path := newStoreFileWith(t, o, closed)
				damage(t, path, change)
				before, _ := os.ReadFile(path)
				_, err := Open(path, o)
				if _, ok := errors.AsType[*Refusal](err); !ok || !strings.Contains(err.Error(), "holdmail salvage") {
					t.Errorf("Open = %v; want a Refusal that names holdmail salvage", err)
				}
				if after, _ := os.ReadFile(path); !bytes.Equal(before, after) {
					t.Error("the file was changed")
				}
			})
		}
	}
}

func TestARefusalSaysWhatToDo(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want string // a part of the text; "" if another try may help
	}{
		{&os.PathError{Op: "open", Path: "x", Err: unix.EACCES}, "must own this file and the folder /data"},
		{&os.PathError{Op: "open", Path: "x", Err: unix.EROFS}, "mounted read-only"},
		{unix.ENODEV, "local disk"},
		{format.ErrNewer, "run the newer holdmail"},
		{ErrInUse, ""},
		{unix.EMFILE, ""},
		{context.Canceled, ""},
	} {
		err := explainRefusal(t.Context(), "/data/holdmail.db", tt.err)
		_, refusal := errors.AsType[*Refusal](err)
		if refusal != (tt.want != "") || !strings.Contains(err.Error(), tt.want) || !errors.Is(err, tt.err) {
			t.Errorf("%v becomes %v (%T); want %q", tt.err, err, err, tt.want)
		}
	}
}

func TestAStopEndsTheVerification(t *testing.T) {
	path := newStoreFile(t, false)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	o := smallOptions()
	o.Start = ctx
	if _, err := Open(path, o); !errors.Is(err, context.Canceled) {
		t.Errorf("Open = %v, want %v", err, context.Canceled)
	}
}

func TestALongVerificationLogsItsProgress(t *testing.T) {
	f, err := os.Open(newStoreFile(t, false))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var log bytes.Buffer
	r := &progressReader{file: f, size: 8 * pageBytes, log: slog.New(slog.NewTextHandler(&log, nil))}
	b := make([]byte, pageBytes)
	for i := range int64(2) {
		if _, err := r.ReadAt(b, i*pageBytes); err != nil {
			t.Fatal(err)
		}
		r.logged = r.logged.Add(-progressInterval)
	}
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "percent=25") {
		t.Errorf("the log is %q", got)
	}
}

// A large file that was closed in order opens at once, without reading its pages. Only the list of free pages is read,
// because bbolt overwrites what is in it.
func TestALargeClosedFileIsTrusted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	s.mustAdd(t, []byte("kept"), "ann")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, trustedBytes+pageBytes); err != nil { // sparse
		t.Fatal(err)
	}
	read := &countingReader{}
	var err error
	if read.File, err = os.Open(path); err != nil {
		t.Fatal(err)
	}
	defer read.Close()
	if err := inspectPages(t.Context(), pages.Open(read, trustedBytes+pageBytes), trustedBytes+pageBytes); err != nil || read.calls > 12 {
		t.Errorf("inspectPages = %v after reading %d times", err, read.calls)
	}
	damage(t, path, func(raw []byte) []byte {
		for at := 2 * pageBytes; at < 3<<20; at += pageBytes {
			if raw[at+8] == 0x10 && !isRedoPage(raw, at/pageBytes) {
				clear(raw[at+16:][:8]) // the first page in the list
			}
		}
		return raw
	})
	if err := inspectPages(t.Context(), pages.Open(read, trustedBytes+pageBytes), trustedBytes+pageBytes); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("inspectPages of a damaged list of free pages = %v, want %v", err, storage.ErrDamaged)
	}
}

type countingReader struct {
	*os.File
	calls int
}

func (c *countingReader) ReadAt(b []byte, at int64) (int, error) {
	c.calls++
	return c.File.ReadAt(b, at)
}

func TestAnOpenStoreSyncsItsCommits(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	if got := s.db.NoSync; got {
		t.Errorf("NoSync = %v, want false: a power cut would lose acknowledged mail", got)
	}
}
