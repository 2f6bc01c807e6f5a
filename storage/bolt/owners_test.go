package bolt

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/bbolt"
)

// A commit may remove thousands of messages, and reading the registry takes half a millisecond.
func TestACommitReadsAFullRegistryOnce(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	ann := ownerOf("ann")
	err := s.db.Update(func(tx *bbolt.Tx) error {
		r := knownOwners{treeOf(tx, ownerBucket), time.Hour, map[share]bool{}}
		var other owner
		for i := range uint32(maxOwners) {
			binary.BigEndian.PutUint32(other[:], i)
			if err := r.owners.Put(other[:], ownerRecord{first: r.age, last: r.age}.encode(other[:])); err != nil {
				return err
			}
		}
		// The second call does not notice that there is space now.
		if err := errors.Join(r.removed(ann, fromOnion), r.owners.Delete(other[:]), r.removed(ann, fromOnion)); err != nil {
			return err
		}
		if r.owners.Get(ann[:]) != nil {
			t.Error("the registry was read again")
		}
		r.full = map[share]bool{} // as in the next commit
		if err := r.removed(ann, fromOnion); err != nil {
			return err
		}
		if r.owners.Get(ann[:]) == nil {
			t.Error("the next commit has not recorded the owner")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
