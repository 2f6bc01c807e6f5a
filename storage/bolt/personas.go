package bolt

import (
	"bytes"
	"context"
	"iter"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
)

// PersonasOf yields what a recipient has set for each of its personas. It looks at the keys of all policies, and
// leaves out damaged records. No transaction is open while the caller has a record.
func (m *Mailbox) PersonasOf(ctx context.Context, recipient string) iter.Seq2[storage.PolicyRecord, error] {
	return func(yield func(storage.PolicyRecord, error) bool) {
		owner, own, last := ownerOf(recipient), policyKey(storage.PolicyScope{Recipient: recipient}), []byte{0}
		list(ctx, m.store, yield, func(tx *bbolt.Tx) (storage.PolicyRecord, bool, error) {
			c := policiesOf(tx).Cursor()
			for k, v := c.Seek(last); k != nil; k, v = c.Next() {
				if !bytes.HasSuffix(k, owner[:]) || bytes.Equal(k, last) || bytes.Equal(k, own) {
					continue
				}
				if p, err := m.store.readPolicy(k, v); err == nil {
					last = bytes.Clone(k)
					return p.record(), true, nil
				}
			}
			return storage.PolicyRecord{}, false, nil
		})
	}
}
