package redis

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
)

// Totals returns the number and the size of all messages.
func (s *Store) Totals(ctx context.Context) (storage.Totals, error) {
	all, _, err := s.totals(ctx)
	return all.all, err
}

// totals are the totals that Ready compares with the limits.
type totals struct{ all, newOwners storage.Totals }

func (s *Store) totals(ctx context.Context) (t totals, expired bool, err error) {
	r, err := s.call(ctx, "totals")
	if err != nil {
		return t, false, fmt.Errorf("counting mail: %w", err)
	}
	t.all = storage.Totals{Bytes: r.number(0), Messages: r.number(1)}
	t.newOwners = storage.Totals{Bytes: r.number(2), Messages: r.number(3)}
	return t, r.number(4) == 1, nil
}

// Figures returns the totals, the number of mailboxes, when the message arrived that expires first, and how
// full the room for policies is. It first looks for what the reference service has changed. If that takes long, the
// figures are partial.
func (s *Store) Figures(ctx context.Context) (storage.Figures, error) {
	whole, err := s.surveyNow(ctx)
	if err != nil {
		return storage.Figures{}, fmt.Errorf("counting mail: %w", err)
	}
	r, err := s.call(ctx, "figures")
	if err != nil {
		return storage.Figures{}, fmt.Errorf("counting mail: %w", err)
	}
	policies, err := s.policyFigures(ctx)
	if err != nil {
		return storage.Figures{}, fmt.Errorf("counting policies: %w", err)
	}
	return storage.Figures{
		Bytes: r.number(0), Messages: r.number(1), Mailboxes: int(r.number(2)), Oldest: r.time(3),
		Policies: policies, Partial: !whole,
	}, nil
}

// CheckWriting returns nil unless the store is closed. A restart of the relay does not help a server that
// cannot be reached.
func (s *Store) CheckWriting(context.Context) error { return s.checkOpen("writing") }

// Recount counts all mail and returns its totals. It returns an error that says where if anything in the
// index contradicts them. It keeps all other calls waiting, so it is for tests and repairs.
func (s *Store) Recount(ctx context.Context) (storage.Totals, error) {
	r, err := s.call(ctx, "recount")
	if err != nil {
		return storage.Totals{}, fmt.Errorf("counting mail: %w", err)
	}
	return storage.Totals{Bytes: r.number(0), Messages: r.number(1)}, nil
}

// smallDepositBytes is the size of the envelope that Ready asks about, in bytes. With very small caps it is a
// sixteenth of the cap.
const smallDepositBytes = 4 << 10

// Ready returns nil if a small deposit could be kept now, or else the reason. The reason is
// storage.ErrFullForNewOwners if only mail for known owners could be kept.
func (m *Mailbox) Ready(ctx context.Context) (reason error) {
	err := m.store.withFreshCounts(ctx, func() error {
		reason = m.readyAsCounted(ctx)
		if !errors.Is(reason, storage.ErrFull) && !errors.Is(reason, storage.ErrFullForNewOwners) {
			return nil
		}
		_, err := m.store.call(ctx, "refusal")
		return err
	})
	if err != nil && !errors.Is(err, storage.ErrFull) {
		return err
	}
	return reason
}

// readyAsCounted does what Ready does, with the totals as they are.
func (m *Mailbox) readyAsCounted(ctx context.Context) error {
	t, expired, err := m.store.totals(ctx)
	if err == nil {
		err = m.store.refuseIfEvicting(ctx)
	}
	if err == nil {
		_, err = m.store.call(ctx, "check_memory")
	}
	if err == nil {
		err = m.store.Confirm(ctx)
	}
	caps := m.store.opts.Caps
	switch {
	case err != nil:
		return err
	case expired: // a deposit removes it first
		return nil
	case !hasSpace(t.all, storage.Totals{Bytes: caps.TotalBytes, Messages: caps.TotalMessages}):
		return storage.ErrFull
	case !hasSpace(t.newOwners, m.store.opts.Shares.NewOwners):
		return storage.ErrFullForNewOwners
	}
	return nil
}

// hasSpace reports whether a small deposit is below a cap or a share. A share of zero has no limit.
func hasSpace(t, max storage.Totals) bool {
	return max == storage.Totals{} || t.Bytes+min(smallDepositBytes, max.Bytes/16) <= max.Bytes && t.Messages < max.Messages
}
