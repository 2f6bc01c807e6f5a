package mailbox

import (
	"context"
	"iter"

	"github.com/holdmail/holdmail/storage"
)

type peekKey struct{}

// AsPeek returns a context in which a fetch does not call Service.Handed.
func AsPeek(ctx context.Context) context.Context { return context.WithValue(ctx, peekKey{}, true) }

// list is Store.List, and calls Handed. The message at which a caller stops does not count as taken.
func (s *Service) list(ctx context.Context, name, after string) iter.Seq2[storage.Message, error] {
	return func(yield func(storage.Message, error) bool) {
		var taken uint64
		for m, err := range s.Store.List(ctx, name, after) {
			if !yield(m, err) || err != nil {
				break
			}
			taken = m.Position
		}
		if taken > 0 && s.Handed != nil && ctx.Err() == nil && ctx.Value(peekKey{}) == nil {
			s.Handed(name, taken)
		}
	}
}
