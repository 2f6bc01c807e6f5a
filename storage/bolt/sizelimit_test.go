package bolt

import (
	"bytes"
	"errors"
	"log/slog"
	"math/bits"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

func TestTheSizeLimitRefusesInItsOwnName(t *testing.T) {
	const limit = 8 << 20
	var log bytes.Buffer
	o := smallOptions()
	o.Log = slog.New(slog.NewTextHandler(&log, nil))
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.writer.space.MapLimit = limit
	for _, size := range []int{1 << 20, 16 << 10} {
		var err error
		for err == nil {
			_, err = s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: make([]byte, size)})
		}
		if !errors.Is(err, storage.ErrDiskFull) || !errors.Is(err, ErrAddressSpace) || strings.Contains(err.Error(), "disk") {
			t.Errorf("Add = %v, want %v", err, ErrAddressSpace)
		}
	}
	if size := s.writer.space.Size(); size > limit || strings.Count(log.String(), "32-bit") != 1 {
		t.Errorf("the file has %d bytes, and the log %q; want at most %d, and the limit once", size, log.String(), limit)
	}
	if err := s.writer.space.Ready(1 << 20); !errors.Is(err, ErrAddressSpace) {
		t.Errorf("Ready = %v, want %v", err, ErrAddressSpace)
	}
	s.mustRemove(t, "ann", listIDs(t, s, "ann"))
	s.mustAdd(t, []byte("new"), "ann")

	s.writer.space.MapLimit = limit / 2 // a file that is above the limit already
	s.mustAdd(t, make([]byte, limit), "ann")
}

func TestOnlyA32BitProgramStopsAt1GiB(t *testing.T) {
	for size, stops := range map[int64]bool{512 << 20: false, 1<<30 - 1<<20: true, 1 << 30: true, 1<<30 + 1<<20: false} {
		if err := CanGrow(size); (err != nil) != (stops && bits.UintSize == 32) {
			t.Errorf("CanGrow(%d) = %v on %d bits", size, err, bits.UintSize)
		}
	}
}
