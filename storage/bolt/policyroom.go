package bolt

import (
	"bytes"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/policyroom"
)

// policyRoom is the space that one change of a policy may use.
type policyRoom struct {
	caps   storage.PolicyCaps
	listed bool // the change is for an owner on the relay's list
}

// make returns the keys of the records that must be removed so that next is below the caps.
// It reads all keys. The caps limit how many there are, and changes are rare.
func (r policyRoom) make(tx *bbolt.Tx, key []byte, next policyEntry) (remove [][]byte, err error) {
	var others []policyroom.Record[[]byte, share]
	since := policiesSince(tx, next.used)
	err = policiesOf(tx).ForEach(func(k, v []byte) error {
		if !bytes.Equal(k, key) {
			p, _ := decodePolicy(k, v)
			p.used = max(p.used, since)
			others = append(others, r.record(k, p))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	known := knownOwners{owners: treeOf(tx, ownerBucket), age: next.used}
	remove, err = policyroom.Make(others, r.record(key, next), policyroom.Owners[[]byte]{
		InUse:  known.knows(policyOwner(key)),
		Listed: r.listed,
		Has:    func(key []byte) bool { return known.has(policyOwner(key)) },
	}, r.caps)
	for i, key := range remove {
		remove[i] = bytes.Clone(key)
	}
	return remove, err
}

func (r policyRoom) record(key []byte, p policyEntry) policyroom.Record[[]byte, share] {
	return policyroom.Record[[]byte, share]{Key: key, From: p.from, Size: r.caps.Counted(int64(len(p.document))), Set: p.used}
}

// policyFigures counts the policies. It leaves out those on and behind a damaged page.
func (s *Store) policyFigures() (storage.PolicyFigures, error) {
	caps := s.opts.Policies
	f := storage.PolicyFigures{MaxBytes: caps.Bytes, Reserve: caps.Reserve, Evicted: s.evictions.Count()}
	err := s.view(func(tx *bbolt.Tx) (err error) {
		defer func() {
			if guard.Explain(recover(), &err); err != nil {
				s.damaged("a page of the delivery policies", err)
				err = nil
			}
		}()
		return policiesOf(tx).ForEach(func(k, v []byte) error {
			p, _ := decodePolicy(k, v)
			f.Records++
			f.Bytes += caps.Counted(int64(len(p.document)))
			return nil
		})
	})
	return f, err
}
