package redis

import (
	"context"
	"iter"

	"github.com/holdmail/holdmail/storage"
)

// PersonasOf yields what a recipient has set for each of its personas, perhaps twice. It looks at the keys of all
// policies.
func (m *Mailbox) PersonasOf(ctx context.Context, recipient string) iter.Seq2[storage.PolicyRecord, error] {
	next := func(cursor string) (reply, error) {
		return m.store.call(ctx, "scopes_of", storage.NameOf(recipient).String(), cursor)
	}
	return func(yield func(storage.PolicyRecord, error) bool) {
		for scope, err := range list(next, 1, func(r reply) string { return r.text(0) }) {
			if scope == scopeKey(storage.PolicyScope{Recipient: recipient}) {
				continue
			}
			var records []storage.PolicyRecord
			if err == nil {
				records, err = m.policies(ctx, storage.PolicyRead{}, scope)
			}
			if err != nil {
				yield(storage.PolicyRecord{}, err)
				return
			}
			if !yield(records[0], nil) {
				return
			}
		}
	}
}
