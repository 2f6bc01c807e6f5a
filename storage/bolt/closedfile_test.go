package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

func TestIsEmptyReadsEveryVersionAndChangesNothing(t *testing.T) {
	for version := 1; version <= format.Version; version++ {
		for _, end := range []string{"closed", "crashed"} {
			name := fmt.Sprintf("version%d-%s.db.gz", version, end)
			path := unpack(t, name, t.TempDir())
			before, errBefore := os.ReadFile(path)
			if empty, err := IsEmpty(path); empty || err != nil {
				t.Errorf("IsEmpty(%s) = %v, %v; want false", name, empty, err)
			}
			if after, err := os.ReadFile(path); errors.Join(errBefore, err) != nil || !bytes.Equal(before, after) {
				t.Errorf("%s has changed (%v, %v)", name, errBefore, err)
			}
			forgetTotals(t, path)
			hasPolicy := format.KindOf(format.PolicyBucket).IsIn(version)
			if empty, err := IsEmpty(path); empty == hasPolicy || err != nil {
				t.Errorf("IsEmpty(%s without mail) = %v, %v; want %v", name, empty, err, !hasPolicy)
			}
		}
	}
}

func forgetTotals(t *testing.T, path string) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, boltOptions())
	if err != nil {
		t.Fatal(err)
	}
	err = updateHead(db, func(tx *layered.Tx) error {
		return errors.Join(tx.Bucket(format.HeadBucket).Delete(format.TotalsKey), tx.Bucket(format.HeadBucket).Delete(format.HookTotalsKey))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}
