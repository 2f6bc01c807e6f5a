package mailbox

import (
	"context"
	"errors"

	"github.com/holdmail/holdmail/storage"
)

// Ordinary is a Store that keeps the delivery policies too, and for which reading them before a deposit is a round trip.
type Ordinary interface {
	// MayLackPolicy returns false if AddUnlessPolicy is likely to fail for a mailbox. It does not block.
	MayLackPolicy(mailbox string) bool
	// AddUnlessPolicy is like Store.AddAll for one envelope with one recipient. If that has ever set a policy, it keeps
	// nothing and returns storage.ErrChanged.
	AddUnlessPolicy(ctx context.Context, e storage.Envelope) (ids []string, err error)
}

// depositOrdinary stores the usual envelope without asking Policies: a new one without labels, for one mailbox without
// a policy. For any other it stores nothing, and done is false.
func (s *Service) depositOrdinary(ctx context.Context, packed []byte, labels Labels, mailboxes []string) (ids []string, done bool, err error) {
	if s.Ordinary == nil || labels != (Labels{}) || len(mailboxes) != 1 || !s.Ordinary.MayLackPolicy(mailboxes[0]) {
		return nil, false, nil
	}
	c := copies{mailbox: mailboxes[0], names: mailboxes, ttl: s.longestTTL()}
	ids, err = s.Recent.depositUnknown(ctx, packed, c, func(ctx context.Context, all []copies) ([]string, error) {
		done = true
		b := s.batchOf(ctx, packed, all)
		if err := s.charge(ctx, b.cost()); err != nil {
			return nil, err
		}
		ids, err := s.Ordinary.AddUnlessPolicy(ctx, b.envelopes[0])
		if err == nil {
			s.announce(all, ids)
		}
		s.countRefused(all, nil, err)
		return ids, err
	})
	return ids, done && !errors.Is(err, storage.ErrChanged), err
}
