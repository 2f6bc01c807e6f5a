package bolt

import (
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/policyroom"
)

// roomRecord is a policy as package policyroom sees it.
type roomRecord = policyroom.Record[string, share]

// roomRecordOf returns the record of a stored value, which may be damaged. It has the size zero if the value is nil.
func roomRecordOf(key, value []byte, caps storage.PolicyCaps) (_ roomRecord, damage error) {
	if value == nil {
		return roomRecord{}, nil
	}
	p, damage := decodePolicy(key, value)
	return p.roomRecord(key, caps), damage
}

func (p policyEntry) roomRecord(key []byte, caps storage.PolicyCaps) roomRecord {
	return roomRecord{Key: string(key), From: p.from, Size: caps.Counted(int64(len(p.document))), Set: p.used}
}

// makePolicyRoom removes records until next is below the caps, and returns their number. If too few may be removed, it
// changes nothing. listed means that the change is for an owner on the relay's list.
func (s *Store) makePolicyRoom(t *txn, key []byte, next policyEntry, listed bool) (evicted int, err error) {
	totals, err := s.policies.totalsIn(t.tx)
	if err != nil {
		return 0, err
	}
	caps, known := s.policies.caps, knownOwners{owners: treeOf(t.tx, ownerBucket), age: next.used}
	replaced, _ := roomRecordOf(key, policiesOf(t.tx).Get(key), caps)
	remove, err := s.policies.room.Make(policyroom.Change[string, share]{
		Next: next.roomRecord(key, caps), Replaced: replaced, All: totals.bytes, Own: totals.sources[next.from],
		InUse: known.knows(policyOwner(key)), Listed: listed,
	}, policyStock{t.tx, caps, totals, known, policiesSince(t.tx, next.used)}, caps)
	for _, key := range remove {
		if err := s.policies.write(t, []byte(key), nil); err != nil {
			return 0, err
		}
	}
	return len(remove), err
}

// policyStock is a policyroom.Stock in one transaction.
type policyStock struct {
	tx     *bbolt.Tx
	caps   storage.PolicyCaps
	totals *policyTotals
	known  knownOwners
	since  time.Duration // see policiesSince
}

func (s policyStock) record(key, value []byte) roomRecord {
	r, _ := roomRecordOf(key, value, s.caps)
	r.Set = max(r.Set, s.since)
	return r
}

func (s policyStock) Sources() (map[share]int64, error) { return s.totals.sources, nil }

func (s policyStock) Each(do func(roomRecord)) error {
	return policiesOf(s.tx).ForEach(func(k, v []byte) error {
		do(s.record(k, v))
		return nil
	})
}

func (s policyStock) Find(keys []string) ([]policyroom.Found[string, share], error) {
	found := make([]policyroom.Found[string, share], len(keys))
	for i, name := range keys {
		key := []byte(name)
		found[i].Record = s.record(key, policiesOf(s.tx).Get(key))
		if len(key) == 2*len(owner{}) {
			found[i].OwnerUntil = s.known.hasUntil(policyOwner(key))
		}
	}
	return found, nil
}
