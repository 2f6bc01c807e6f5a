package bolt

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/policyroom"
)

// roomRecord is a policy as package policyroom sees it.
type roomRecord = policyroom.Record[string, format.Share]

// roomRecordOf returns the record of a stored value, which may be damaged. It has the size zero if the value is nil.
func roomRecordOf(key, value []byte, caps storage.PolicyCaps) (_ roomRecord, damage error) {
	if value == nil {
		return roomRecord{}, nil
	}
	p, damage := format.DecodePolicy(key, value)
	return asRoomRecord(p, key, caps), damage
}

func asRoomRecord(p format.Policy, key []byte, caps storage.PolicyCaps) roomRecord {
	return roomRecord{Key: string(key), From: p.From, Size: caps.Counted(int64(len(p.Document))), Set: p.Used}
}

// makePolicyRoom removes records until next is below the caps, and returns their number. If too few may be removed, it
// changes nothing. listed means that the change is for an owner on the relay's list.
func (s *Store) makePolicyRoom(t *txn, key []byte, next format.Policy, listed bool) (evicted int, err error) {
	totals, err := s.policies.totalsIn(t.tx)
	if err != nil {
		return 0, err
	}
	caps, known := s.policies.caps, knownOwners{owners: format.TreeOf(t.tx, format.OwnerBucket), age: next.Used}
	replaced, _ := roomRecordOf(key, format.PoliciesOf(t.tx).Get(key), caps)
	remove, err := s.policies.room.Make(policyroom.Change[string, format.Share]{
		Next: asRoomRecord(next, key, caps), Replaced: replaced, All: totals.bytes, Own: totals.sources[next.From],
		InUse: known.knows(format.PolicyOwner(key)), Listed: listed,
	}, policyStock{t.tx, caps, totals, known, policiesSince(t.tx, next.Used)}, caps)
	for _, key := range remove {
		if err := s.policies.write(t, []byte(key), nil); err != nil {
			return 0, err
		}
	}
	return len(remove), err
}

// policyStock is a policyroom.Stock in one transaction.
type policyStock struct {
	tx     *layered.Tx
	caps   storage.PolicyCaps
	totals *policyTotals
	known  knownOwners
	since  time.Duration // the result of policiesSince
}

func (s policyStock) record(key, value []byte) roomRecord {
	r, _ := roomRecordOf(key, value, s.caps)
	r.Set = max(r.Set, s.since)
	return r
}

func (s policyStock) Sources() (map[format.Share]int64, error) { return s.totals.sources, nil }

func (s policyStock) Each(do func(roomRecord)) error {
	return format.PoliciesOf(s.tx).ForEach(func(k, v []byte) error {
		do(s.record(k, v))
		return nil
	})
}

func (s policyStock) Find(keys []string) ([]policyroom.Found[string, format.Share], error) {
	found := make([]policyroom.Found[string, format.Share], len(keys))
	for i, name := range keys {
		key := []byte(name)
		found[i].Record = s.record(key, format.PoliciesOf(s.tx).Get(key))
		if len(key) == 2*len(format.Owner{}) {
			found[i].OwnerUntil = s.known.hasUntil(format.PolicyOwner(key))
		}
	}
	return found, nil
}

// policyTotals are the number of policies and the bytes that count towards their caps.
type policyTotals struct {
	records int
	bytes   int64
	sources map[format.Share]int64 // bytes; nil if the policies are not counted
}

// add adds a record n times.
func (t *policyTotals) add(r roomRecord, n int) {
	if r.Size > 0 {
		t.records, t.bytes = t.records+n, t.bytes+int64(n)*r.Size
		t.sources[r.From] += int64(n) * r.Size
	}
}

func (t *policyTotals) isCounted() bool { return t != nil && t.sources != nil }

// count counts all policies. After a panic it has those before the damaged page.
func (t *policyTotals) count(tx *layered.Tx, caps storage.PolicyCaps) error {
	*t = policyTotals{sources: map[format.Share]int64{}}
	return format.PoliciesOf(tx).ForEach(func(k, v []byte) error {
		r, _ := roomRecordOf(k, v, caps)
		t.add(r, 1)
		return nil
	})
}

// policyLedger keeps the totals of the policies in memory, from the first time that they are needed.
type policyLedger struct {
	caps      storage.PolicyCaps
	committed atomic.Pointer[policyTotals] // each commit that writes a policy stores another pointer
	unused    atomic.Bool                  // the file had no policy at the start, and none was written since

	// Used by the writer only.
	tx     *layered.Tx   // the uncommitted transaction that has written policies, or nil
	totals *policyTotals // the totals including what tx has written
	room   policyroom.Room[string, format.Share]
}

// begin forgets what a transaction has done that has written policies and failed.
func (l *policyLedger) begin(tx *layered.Tx) {
	if l.tx != nil && l.tx != tx {
		l.tx, l.room = nil, policyroom.Room[string, format.Share]{}
	}
}

// forget drops the totals after the file was opened again, because it may contain a commit that has failed.
func (l *policyLedger) forget() {
	l.tx, l.room = nil, policyroom.Room[string, format.Share]{}
	l.committed.Store(&policyTotals{})
	l.unused.Store(false)
}

// totalsIn returns the totals in a transaction of the writer.
func (l *policyLedger) totalsIn(tx *layered.Tx) (*policyTotals, error) {
	l.begin(tx)
	totals := l.committed.Load()
	if l.tx != nil {
		totals = l.totals
	}
	if totals.isCounted() {
		return totals, nil
	}
	totals = &policyTotals{}
	if err := totals.count(tx, l.caps); err != nil {
		return nil, err
	}
	if l.tx != nil {
		l.totals = totals
	} else {
		l.committed.Store(totals)
	}
	return totals, nil
}

// write sets the value of a policy, or removes the policy if the value is nil.
func (l *policyLedger) write(t *txn, key, value []byte) error {
	l.unused.Store(false)
	l.begin(t.tx)
	if l.tx == nil {
		l.tx, l.totals = t.tx, &policyTotals{}
		if last := l.committed.Load(); last != nil {
			*l.totals = policyTotals{last.records, last.bytes, maps.Clone(last.sources)}
		}
		t.tx.OnDurable(func() {
			l.committed.Store(l.totals)
			l.tx = nil
		})
	}
	before, damage := roomRecordOf(key, format.PoliciesOf(t.tx).Get(key), l.caps)
	if damage != nil { // it may have been counted before the damage
		l.totals = &policyTotals{}
	}
	if l.totals.isCounted() {
		after, _ := roomRecordOf(key, value, l.caps)
		l.totals.add(before, -1)
		l.totals.add(after, 1)
	}
	if value == nil {
		return format.PoliciesOf(t.tx).Delete(key)
	}
	return format.PoliciesOf(t.tx).Put(key, value)
}

// policyTotals returns the totals as of the last commit, and counts them if necessary. With
// storage.ErrDamaged it returns the totals of the policies before the damaged page.
func (s *Store) policyTotals() (*policyTotals, error) {
	last := s.policies.committed.Load()
	if last.isCounted() {
		return last, nil
	}
	totals := &policyTotals{}
	err := s.file.View(func(tx *layered.Tx) error { return totals.count(tx, s.policies.caps) })
	if err == nil {
		s.policies.committed.CompareAndSwap(last, totals)
	}
	return totals, err
}

// policyFigures returns the totals. It leaves out the policies on and behind a damaged page.
func (s *Store) policyFigures() (storage.PolicyFigures, error) {
	totals, err := s.policyTotals()
	if errors.Is(err, storage.ErrDamaged) {
		s.damaged("a page of the delivery policies", err)
		err = nil
	}
	caps := s.policies.caps
	return storage.PolicyFigures{Records: totals.records, Bytes: totals.bytes, MaxBytes: caps.Bytes, Reserve: caps.Reserve, Evicted: s.evictions.Count()}, err
}

// isStale reports whether a use at this age of the store must be written down.
func isStale(p format.Policy, age time.Duration) bool { return age-p.Used >= policyroom.UseInterval }

// policyUse is a set of stale policies that have handled mail.
type policyUse struct {
	keys  [][]byte
	bytes int // the total length of their documents
}

func (u *policyUse) add(key []byte, p format.Policy) {
	u.keys, u.bytes = append(u.keys, key), u.bytes+len(p.Document)
}

// recordUse writes down that policies are in use now. After a failure, their next message tries again.
func (s *Store) recordUse(ctx context.Context, u policyUse) {
	if len(u.keys) == 0 {
		return
	}
	err := s.do(ctx, &task{bytes: u.bytes, pages: policyPages(u.bytes), work: func(t *txn) error {
		for _, key := range u.keys {
			p, _ := format.DecodePolicy(key, format.PoliciesOf(t.tx).Get(key))
			if p.Revision == 0 || !isStale(p, t.mail.age) { // another caller was faster
				continue
			}
			p.Used = t.mail.age
			if err := s.putPolicy(t, key, p); err != nil {
				return err
			}
		}
		return nil
	}})
	if err != nil {
		s.opts.Log.Debug("the use of a delivery policy could not be recorded", "cause", err)
	}
}

// putPolicy writes the entry of a scope.
func (s *Store) putPolicy(t *txn, key []byte, p format.Policy) error {
	if err := t.beginPolicyUse(); err != nil {
		return err
	}
	return s.policies.write(t, key, p.Encode(key))
}

// policiesSince returns the store's age since which the use of policies is recorded, or now if that has not begun.
// Older entries have only the time of their last change, and count as used at this age.
func policiesSince(tx *layered.Tx, now time.Duration) time.Duration {
	if since := tx.Bucket(format.HeadBucket).Get(format.PoliciesSinceKey); len(since) == 8 {
		return format.Millis(since)
	}
	return now
}

// beginPolicyUse writes down that the use of policies is recorded from now on, unless it has begun earlier.
func (t *txn) beginPolicyUse() error {
	head := t.tx.Bucket(format.HeadBucket)
	if len(head.Get(format.PoliciesSinceKey)) == 8 {
		return nil
	}
	return head.Put(format.PoliciesSinceKey, binary.BigEndian.AppendUint64(nil, uint64(t.mail.age.Milliseconds())))
}

// adoptPolicies makes the policies of a holdmail that did not record their use count as used now.
func (s *Store) adoptPolicies() error {
	var old bool
	err := s.file.View(func(tx *layered.Tx) error {
		if tx.Bucket(format.HeadBucket).Get(format.PoliciesSinceKey) == nil {
			first, _ := format.PoliciesOf(tx).Cursor().Seek(nil)
			old = first != nil
			s.policies.unused.Store(!old)
		}
		return nil
	})
	if err != nil || !old {
		return err
	}
	return s.do(context.Background(), &task{work: (*txn).beginPolicyUse})
}
