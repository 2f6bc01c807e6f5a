package bolt

import (
	"cmp"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
)

func TestARefusalWithRollbackKeepsNothing(t *testing.T) {
	bothWays(t, testARefusalWithRollbackKeepsNothing)
}

func testARefusalWithRollbackKeepsNothing(t *testing.T, o Options) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.beginOverlay(t)
	err := s.do(t.Context(), &task{work: func(t *txn) error {
		return cmp.Or(format.RowsOf(t.tx).Put([]byte("key"), format.EncodeRow([]byte("key"), []byte("value"))), withRollback(storage.ErrFull))
	}})
	if value, errGet := s.Rows().Get(t.Context(), "key"); err == nil || value != nil || errGet != nil {
		t.Errorf("after %v the row is %q, %v; want an error and no row", err, value, errGet)
	}
}
