package file

import (
	"errors"
	"testing"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/redo"
)

// The bound for the pages of an overlay is four times its size, and must not be applied to the log itself.
func TestANewLogMakesTheFileGrowByItsOwnSize(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	before := s.writer.space.Size()
	s.beginOverlay(t)
	if grown := s.writer.space.Size() - before; grown > redo.Size {
		t.Errorf("the file has grown by %d bytes, want at most %d", grown, redo.Size)
	}
}

// A task that meets a damaged page fails alone. After a panic of the writer itself all callers get an answer. The
// store goes on.
func TestPanicDuringCommit(t *testing.T) { bothWays(t, testPanicDuringCommit) }

func testPanicDuringCommit(t *testing.T, o Options) {
	s := mustOpen(t, newPath(t), o)
	s.beginOverlay(t)
	for want, task := range map[error]*task{
		storage.ErrDamaged:   {ctx: t.Context(), Run: func(*layered.Tx, Work) error { panic("damaged page") }},
		storage.ErrReopening: {}, // without a context, the writer itself panics
	} {
		if err := s.writer.run(task); !errors.Is(err, want) {
			t.Errorf("a panic: %v; want %v", err, want)
		}
		s.mustPut(t, []byte("kept"), "ann")
	}
}

func TestWhateverATaskWritesIsCommitted(t *testing.T) {
	bothWays(t, testWhateverATaskWritesIsCommitted)
}

func testWhateverATaskWritesIsCommitted(t *testing.T, o Options) {
	s := mustOpen(t, newPath(t), o)
	s.beginOverlay(t)
	key := []byte("key")
	for _, tt := range []struct {
		name   string
		work   func(*layered.Tx) error
		writes int
	}{
		{"reading", func(tx *layered.Tx) error { format.RowsOf(tx).Get(key); return nil }, 0},
		{"deleting nothing", func(tx *layered.Tx) error { return format.RowsOf(tx).Delete(key) }, 0},
		{"putting", func(tx *layered.Tx) error { return format.RowsOf(tx).Put(key, key) }, 1},
		{"deleting", func(tx *layered.Tx) error { return format.RowsOf(tx).Delete(key) }, 1},
		{"a sequence", func(tx *layered.Tx) error { return valuesOf(tx).SetSequence(9) }, 1},
		{"a new bucket", func(tx *layered.Tx) error { return format.Path{key}.Create(tx) }, 1},
		{"deleting a bucket", func(tx *layered.Tx) error { return tx.Top().DeleteBucket(key) }, 1},
	} {
		if got := s.countWrites(t, func() { s.mustRun(t, tt.work) }); got != tt.writes {
			t.Errorf("%s: %d commits and records, want %d", tt.name, got, tt.writes)
		}
	}
}

// A commit that finds too little space makes bbolt scan the whole file, which ends the process if a page is damaged.
func TestALackOfSpaceInADamagedFile(t *testing.T) { bothWays(t, testALackOfSpaceInADamagedFile) }

func testALackOfSpaceInADamagedFile(t *testing.T, o Options) {
	s := mustOpen(t, newPath(t), o)
	s.damageValue(t, s.mustPut(t, make([]byte, 10_000), "ann")[0])
	s.db.MaxSize = int(s.writer.space.Size())
	err := boltfile.Update(s.db, func(tx *bbolt.Tx) error {
		return tx.Bucket(format.LogBucket).Put(format.SequenceKey(1000), make([]byte, 2*s.db.MaxSize))
	})
	if !errors.Is(err, berrors.ErrMaxSizeReached) {
		t.Errorf("a commit that is larger than the file: %v; want %v", err, berrors.ErrMaxSizeReached)
	}
	s.mustPut(t, []byte("new"), "bob")
}
