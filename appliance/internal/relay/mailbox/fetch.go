package mailbox

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/ownstack"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

// Fetch yields the owner's messages, oldest first, as Store.List does.
func (s *Service) Fetch(ctx context.Context, owner did.ID, after string) iter.Seq2[storage.Message, error] {
	if s.Fetched != nil {
		s.Fetched(string(owner))
	}
	if former := owner.Former(); former != "" {
		return s.fetchWithFormer(ctx, former, owner, after)
	}
	return s.list(ctx, string(owner), after)
}

// FetchArchive yields the messages in the owner's archive, as Fetch does.
func (s *Service) FetchArchive(ctx context.Context, owner did.ID, after string) iter.Seq2[storage.Message, error] {
	return s.list(ctx, ArchiveOf(string(owner)), after)
}

// Remove deletes messages of the owner, as Store.Remove does.
func (s *Service) Remove(ctx context.Context, owner did.ID, ids []string) (removed int, err error) {
	return s.removing(ctx, owner, string(owner), ids, func() (int, error) { return s.removeWithFormer(ctx, owner, ids) })
}

// removeWithFormer deletes messages that have arrived under the present or the former name of a mailbox.
func (s *Service) removeWithFormer(ctx context.Context, owner did.ID, ids []string) (removed int, err error) {
	removed, err = s.Store.Remove(ctx, string(owner), ids)
	if former := owner.Former(); former != "" && err == nil && removed < len(ids) {
		more, err := s.Store.Remove(ctx, string(former), ids)
		return removed + more, err
	}
	return removed, err
}

// RemoveArchived deletes messages from the owner's archive, as Store.Remove does.
func (s *Service) RemoveArchived(ctx context.Context, owner did.ID, ids []string) (removed int, err error) {
	name := ArchiveOf(string(owner))
	return s.removing(ctx, owner, name, ids, func() (int, error) { return s.Store.Remove(ctx, name, ids) })
}

// fetchWithFormer yields the messages that arrived under the former name of a mailbox, and then those that arrived
// under its present one. The id after may belong to either.
func (s *Service) fetchWithFormer(ctx context.Context, former, owner did.ID, after string) iter.Seq2[storage.Message, error] {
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

// Await blocks until Fetch, with the same owner and after, has a message to yield, but no
// longer than timeout. The call counts towards each of the limits. If one of them or the
// cap of Waiters is reached, or Waiters is closed, Await returns nil at once. It returns
// the error of ctx if that ends, and any error of Store.List. It holds no transaction
// while it blocks.
func (s *Service) Await(ctx context.Context, owner did.ID, after string, timeout time.Duration, limits ...quota.Limit) error {
	// Register before the first look into the mailbox: a deposit between the two must
	// wake this call.
	waiter := s.Waiters.add(string(owner), limits)
	if waiter == nil {
		return nil
	}
	defer s.Waiters.remove(waiter)
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for {
		if found, err := s.hasMail(ctx, owner, after); found || err != nil {
			return err
		}
		select {
		case <-waiter.woken:
		case <-timer.C:
			return nil
		case <-s.Waiters.closed:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// hasMail reports whether Fetch yields a message that can be read. A damaged message does not
// count, or a client that waits would get an empty list at once, again and again.
func (s *Service) hasMail(ctx context.Context, owner did.ID, after string) (found bool, err error) {
	err = ownstack.Run(func() error {
		for m, err := range s.Fetch(ctx, owner, after) {
			if err != nil {
				return err
			}
			if _, err := m.Body.WriteTo(io.Discard); !errors.Is(err, storage.ErrDamaged) {
				found = true
				return nil
			}
		}
		return nil
	})
	return found, err
}
