package bolt

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/bits"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// pagesWritten returns how many pages the commit of fn writes, including its meta page.
func (s *Store) pagesWritten(t *testing.T, fn func()) int64 {
	s.awaitWriter(t)
	before := wchar(t) - testLogBytes()
	fn()
	return (wchar(t) - testLogBytes() - before) / pageBytes
}

// testLogBytes returns the size of the list of opened files that a test writes for the cache of go test, 4 KiB at a time.
func testLogBytes() int64 {
	var st syscall.Stat_t // os.Stat would add to the list
	_ = syscall.Stat(flag.Lookup("test.testlogfile").Value.String(), &st)
	return st.Size
}

// docs/dev/storage.md lists these pages.
func TestPagesOfALoneDepositAndARemoval(t *testing.T) {
	for _, tt := range []struct {
		name             string
		held, size       int // each held message has a mailbox of its own
		deposit, removal int64
	}{
		{"meta and root", 0, 600, 2, 2},
		{"and a leaf of log", 1, 1024, 3, 3},
		{"and a branch of log, and a branch and a leaf of mail", 100, 600, 6, 6},
		{"and a second page for a full leaf of log", 100, 1024, 7, 6},
		{"a body of three pages", 85, 10_000, 9, 6},
		{"the neighbour of a leaf that is less than half full", 100, 10_000, 9, 7},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, err := OpenMemory(smallOptions())
			must(t, err)
			defer s.Close()
			body := make([]byte, tt.size)
			for i := range tt.held {
				s.mustAdd(t, body, fmt.Sprint("mailbox ", i))
			}
			var ids []string
			deposit := s.pagesWritten(t, func() { ids = s.mustAdd(t, body, "ann") })
			removal := s.pagesWritten(t, func() { s.mustRemove(t, "ann", ids) })
			if deposit != tt.deposit || removal != tt.removal {
				t.Errorf("a deposit writes %d pages and its removal %d; want %d and %d", deposit, removal, tt.deposit, tt.removal)
			}
		})
	}
}

func TestTheSizeLimitRefusesInItsOwnName(t *testing.T) {
	const limit = 8 << 20
	var log bytes.Buffer
	o := smallOptions()
	o.Log = slog.New(slog.NewTextHandler(&log, nil))
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	setLimit := func(bytes int64) { // only the writer may touch it
		set := func(*layered.Tx, file.Work) error {
			s.file.Space().MapLimit = bytes
			return nil
		}
		if err := s.file.Do(t.Context(), file.Task{Run: set, IsBookkeeping: true}); err != nil {
			t.Fatal(err)
		}
	}
	setLimit(limit)
	for _, size := range []int{1 << 20, 16 << 10} {
		var err error
		for err == nil {
			_, err = s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: make([]byte, size)})
		}
		if !errors.Is(err, storage.ErrDiskFull) || !errors.Is(err, ErrAddressSpace) || strings.Contains(err.Error(), "disk") {
			t.Errorf("Add = %v, want %v", err, ErrAddressSpace)
		}
	}
	if size := s.file.Space().Size(); size > limit || strings.Count(log.String(), "32-bit") != 1 {
		t.Errorf("the file has %d bytes, and the log %q; want at most %d, and the limit once", size, log.String(), limit)
	}
	if err := s.file.Space().Ready(1 << 20); !errors.Is(err, ErrAddressSpace) {
		t.Errorf("Ready = %v, want %v", err, ErrAddressSpace)
	}
	s.mustRemove(t, "ann", listIDs(t, s, "ann"))
	s.mustAdd(t, []byte("new"), "ann")

	setLimit(limit / 2) // a file that is above the limit already
	s.mustAdd(t, make([]byte, limit), "ann")
}

func TestOnlyA32BitProgramStopsAt1GiB(t *testing.T) {
	for size, stops := range map[int64]bool{512 << 20: false, 1<<30 - 1<<20: true, 1 << 30: true, 1<<30 + 1<<20: false} {
		if err := CanGrow(size); (err != nil) != (stops && bits.UintSize == 32) {
			t.Errorf("CanGrow(%d) = %v on %d bits", size, err, bits.UintSize)
		}
	}
}
