package bolt

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/clock"
)

// streaming returns options for a store that streams its copies, as a large one does on a 32-bit board.
func streaming() Options {
	o := everyKindOptions()
	o.tuning.MaxMappedCopy = 1
	return o
}

// newLargeAndSmall returns the file of a store with every kind of record, and with bodies in buckets of their own.
func newLargeAndSmall(t *testing.T) []byte {
	raw := changeStore(t, newEveryKind(t, 60), func(tx *bbolt.Tx) error { return tx.DeleteBucket(format.CopiedBucket) })
	path := writeStore(t, raw)
	s := mustOpen(t, path, everyKindOptions())
	for i := range 40 {
		s.mustAdd(t, letter(i), salvageOwners[:1+i%3]...)
	}
	must(t, s.Close())
	raw, err := os.ReadFile(path)
	must(t, err)
	return raw
}

func copyOf(t *testing.T, s *Store) (path string) {
	t.Helper()
	f, err := s.Copy(t.Context(), func(int64) {})
	must(t, err)
	defer f.Close()
	raw, err := io.ReadAll(f)
	must(t, err)
	return writeStore(t, raw)
}

func TestAStreamedCopyEqualsAnother(t *testing.T) {
	raw := newLargeAndSmall(t)
	var copies []string
	for _, o := range []Options{everyKindOptions(), streaming()} {
		s := mustOpen(t, writeStore(t, raw), o)
		o.Clock.(*clock.Fake).Advance(time.Minute) // the copy has the present age
		copies = append(copies, copyOf(t, s))
	}
	if want, got := content(t, copies[0]), content(t, copies[1]); !slices.Equal(got, want) {
		t.Errorf("the streamed copy has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	_, err := mustOpen(t, copies[1], everyKindOptions()).verifyWhole(t.Context())
	must(t, err)
}

func TestAStreamedCopyLeavesTheDiskFloorFree(t *testing.T) {
	s := mustOpen(t, writeStore(t, newEveryKind(t, 1)), streaming())
	s.file.Space().Floor = 1 << 60
	if _, err := s.Copy(t.Context(), func(int64) {}); !errors.Is(err, storage.ErrDiskFull) {
		t.Errorf("Copy = %v, want %v", err, storage.ErrDiskFull)
	}
}

func TestAStreamedCopySurvivesTheLossOfItsRoot(t *testing.T) {
	raw, err := os.ReadFile(copyOf(t, mustOpen(t, writeStore(t, newLargeAndSmall(t)), streaming())))
	must(t, err)
	want, _ := salvageFile(t, raw)
	if got, lost := salvageFile(t, zeroRoot(t, raw, format.Path{format.HeadBucket})); !slices.Equal(got, want) || len(lost) != 1 {
		t.Errorf("Salvage has copied %v and lost %q; want %v, and one line", got, lost, want)
	}
}
