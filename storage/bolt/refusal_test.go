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
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// damage changes the bytes of a file.
func damage(t testing.TB, path string, change func(raw []byte) []byte) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, change(raw), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A Refusal ends the service, so it must say what to do, and the file must stay as it is.
func TestOpenSaysWhatToDoAboutADamagedFile(t *testing.T) {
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
				if raw[at+8] == 1 {
					binary.LittleEndian.PutUint64(raw[at+16+8:], uint64(at/pageBytes))
				}
			}
			return raw
		},
	} {
		for _, closed := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", closed ", closed), func(t *testing.T) {
				path := newStoreFile(t, closed)
				damage(t, path, change)
				before, _ := os.ReadFile(path)
				_, err := Open(path, smallOptions())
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
		want string // in the text; "" if another try may help
	}{
		{&os.PathError{Op: "open", Path: "x", Err: unix.EACCES}, "must own this file and the folder /data"},
		{&os.PathError{Op: "open", Path: "x", Err: unix.EROFS}, "mounted read-only"},
		{unix.ENODEV, "local disk"},
		{errNewer, "run the newer holdmail"},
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
		for at := 2 * pageBytes; at < 1<<20; at += pageBytes {
			if raw[at+8] == 0x10 {
				clear(raw[at+16:][:8]) // the first page in the list
			}
		}
		return raw
	})
	if err := inspectPages(t.Context(), pages.Open(read, trustedBytes+pageBytes), trustedBytes+pageBytes); !errors.Is(err, errDamaged) {
		t.Errorf("inspectPages of a damaged list of free pages = %v, want %v", err, errDamaged)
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
