package file

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

func TestOpenReturnsErrInUse(t *testing.T) {
	path := newPath(t)
	mustOpen(t, path, testOptions())
	if _, err := openFake(t.Context(), path, testOptions()); !errors.Is(err, ErrInUse) {
		t.Errorf("a second Open = %v, want %v", err, ErrInUse)
	}
}

func TestAFileThatGrowsDuringTheWaitForItsLockIsWhole(t *testing.T) {
	path := newPath(t)
	s := mustOpen(t, path, testOptions())
	viewed := make(chan error, 1)
	go func() { viewed <- ViewClosed(path, time.Minute, format.CheckHead) }()
	for range 4 {
		s.mustPut(t, make([]byte, 2<<20), "ann")
	}
	must(t, s.Close())
	must(t, <-viewed)
}

func TestConcurrentCreate(t *testing.T) {
	path := newPath(t)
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
			s, err := openFake(t.Context(), path, testOptions())
			if err == nil {
				s.mustPut(t, []byte("kept"), "ann")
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
	path := newFileOnDisk(t, false)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := openFake(ctx, path, testOptions()); !errors.Is(err, context.Canceled) {
		t.Errorf("Open = %v, want %v", err, context.Canceled)
	}
}

func TestALongVerificationLogsItsProgress(t *testing.T) {
	f, err := os.Open(newFileOnDisk(t, false))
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
	path := newPath(t)
	s := mustOpen(t, path, testOptions())
	s.mustPut(t, []byte("kept"), "ann")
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
			if raw[at+8] == 0x10 && !bytes.HasPrefix(raw[at:], []byte("\x00log")) {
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
	s := mustOpen(t, newPath(t), testOptions())
	if got := s.db.NoSync; got {
		t.Errorf("NoSync = %v, want false: a power cut would lose acknowledged mail", got)
	}
}
