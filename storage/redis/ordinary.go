package redis

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"sync/atomic"

	"github.com/holdmail/holdmail/storage"
)

// AddUnlessPolicy is like Add for an envelope with one recipient, and saves the call of Policies before it. If the
// recipient has a record there, it keeps nothing and returns storage.ErrChanged.
func (m *Mailbox) AddUnlessPolicy(ctx context.Context, e storage.Envelope) ([]string, error) {
	if len(e.Recipients) != 1 {
		return nil, fmt.Errorf("depositing: an envelope with %d recipients, not one", len(e.Recipients))
	}
	ids, err := m.addAll(ctx, []storage.Envelope{e}, scopeKey(storage.PolicyScope{Recipient: e.Recipients[0]}))
	if errors.Is(err, errChanged) {
		word, bit := m.store.withPolicy.place(e.Recipients[0])
		word.Or(bit)
	}
	if err != nil {
		return nil, err
	}
	return ids[0], nil
}

// MayLackPolicy returns false if AddUnlessPolicy has found a policy for this recipient, and rarely for another.
func (m *Mailbox) MayLackPolicy(recipient string) bool {
	word, bit := m.store.withPolicy.place(recipient)
	return word.Load()&bit == 0
}

// recipientSet has a bit for each group of recipients. A bit that is set for another recipient costs one more call.
type recipientSet [4096]atomic.Uint32

func (s *recipientSet) place(recipient string) (word *atomic.Uint32, bit uint32) {
	hash := crc32.ChecksumIEEE([]byte(recipient))
	return &s[hash/32%uint32(len(s))], 1 << (hash % 32)
}
