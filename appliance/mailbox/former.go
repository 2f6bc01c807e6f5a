package mailbox

import (
	"context"
	"errors"
	"iter"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage"
)

// fetchBoth yields the messages of a mailbox that had another name, and then those that arrived
// under its present one. The id after may belong to either.
func (s *Service) fetchBoth(ctx context.Context, former, owner did.ID, after string) iter.Seq2[storage.Message, error] {
	return func(yield func(storage.Message, error) bool) {
		for m, err := range s.list(ctx, string(former), after) {
			if after != "" && errors.Is(err, storage.ErrInvalidID) {
				s.list(ctx, string(owner), after)(yield)
				return
			}
			if !yield(m, err) || err != nil {
				return
			}
		}
		s.list(ctx, string(owner), "")(yield)
	}
}
