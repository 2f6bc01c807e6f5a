package bolt

import (
	"context"
	"encoding/binary"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/policyroom"
)

// isStale reports whether a use at this age of the store must be written down.
func (p policyEntry) isStale(age time.Duration) bool { return age-p.used >= policyroom.UseInterval }

// policyUse is a set of stale policies that have handled mail.
type policyUse struct {
	keys  [][]byte
	bytes int // of their documents
}

func (u *policyUse) add(key []byte, p policyEntry) {
	u.keys, u.bytes = append(u.keys, key), u.bytes+len(p.document)
}

// recordUse writes down that policies are in use now. After a failure, their next message tries again.
func (s *Store) recordUse(ctx context.Context, u policyUse) {
	if len(u.keys) == 0 {
		return
	}
	err := s.writer.do(ctx, &task{bytes: u.bytes, pages: policyPages(u.bytes), work: func(t *txn) error {
		for _, key := range u.keys {
			p, _ := decodePolicy(key, policiesOf(t.tx).Get(key))
			if p.revision == 0 || !p.isStale(t.mail.age) { // another caller was faster
				continue
			}
			p.used = t.mail.age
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
func (s *Store) putPolicy(t *txn, key []byte, p policyEntry) error {
	if err := t.beginPolicyUse(); err != nil {
		return err
	}
	return s.policies.write(t, key, p.encode(key))
}

// policiesSince returns the store's age since which the use of policies is recorded, or now if that has not begun.
// Older entries have only the time of their last change, and count as used at this age.
func policiesSince(tx *bbolt.Tx, now time.Duration) time.Duration {
	if since := tx.Bucket(headBucket).Get(policiesSinceKey); len(since) == 8 {
		return millis(since)
	}
	return now
}

// beginPolicyUse writes down that the use of policies is recorded from now on, unless it has begun earlier.
func (t *txn) beginPolicyUse() error {
	head := t.tx.Bucket(headBucket)
	if len(head.Get(policiesSinceKey)) == 8 {
		return nil
	}
	return head.Put(policiesSinceKey, binary.BigEndian.AppendUint64(nil, uint64(t.mail.age.Milliseconds())))
}

// adoptPolicies makes the policies of a holdmail that did not record their use count as used now.
func (s *Store) adoptPolicies() error {
	var old bool
	err := s.view(func(tx *bbolt.Tx) error {
		if tx.Bucket(headBucket).Get(policiesSinceKey) == nil {
			first, _ := policiesOf(tx).Cursor().Seek(nil)
			old = first != nil
		}
		return nil
	})
	if err != nil || !old {
		return err
	}
	return s.writer.do(context.Background(), &task{work: (*txn).beginPolicyUse})
}
