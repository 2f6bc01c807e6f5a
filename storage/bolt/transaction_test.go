package bolt

import (
	"cmp"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
)

func TestWhateverATaskWritesIsCommitted(t *testing.T) {
	bothWays(t, testWhateverATaskWritesIsCommitted)
}

func testWhateverATaskWritesIsCommitted(t *testing.T, o Options) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.beginOverlay(t)
	key := []byte("key")
	for _, tt := range []struct {
		name   string
		work   func(*txn) error
		writes int
	}{
		{"reading", func(t *txn) error { format.RowsOf(t.tx).Get(key); return nil }, 0},
		{"deleting nothing", func(t *txn) error { return format.RowsOf(t.tx).Delete(key) }, 0},
		{"putting", func(t *txn) error { return format.RowsOf(t.tx).Put(key, key) }, 1},
		{"deleting", func(t *txn) error { return format.RowsOf(t.tx).Delete(key) }, 1},
		{"a sequence", func(t *txn) error { return t.mail.records.SetSequence(9) }, 1},
		{"a new bucket", func(t *txn) error { return format.Path{key}.Create(t.tx) }, 1},
		{"deleting a bucket", func(t *txn) error { return t.tx.Top().DeleteBucket(key) }, 1},
	} {
		if got := s.countWrites(t, func() { must(t, s.writer.do(t.Context(), &task{work: tt.work})) }); got != tt.writes {
			t.Errorf("%s: %d commits and records, want %d", tt.name, got, tt.writes)
		}
	}
}

func TestARefusalWithRollbackKeepsNothing(t *testing.T) {
	bothWays(t, testARefusalWithRollbackKeepsNothing)
}

func testARefusalWithRollbackKeepsNothing(t *testing.T, o Options) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.beginOverlay(t)
	err := s.writer.do(t.Context(), &task{work: func(t *txn) error {
		return cmp.Or(format.RowsOf(t.tx).Put([]byte("key"), format.EncodeRow([]byte("key"), []byte("value"))), withRollback(storage.ErrFull))
	}})
	if value, errGet := s.Rows().Get(t.Context(), "key"); err == nil || value != nil || errGet != nil {
		t.Errorf("after %v the row is %q, %v; want an error and no row", err, value, errGet)
	}
}
