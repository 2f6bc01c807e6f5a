package bolt

import (
	"context"
	"errors"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Figures returns the totals and the number of mailboxes, and finds the oldest message and the free space.
func (s *Store) Figures(ctx context.Context) (f storage.Figures, err error) {
	f.WriteFailures, f.LastFailure = s.file.WriteFailures()
	if f.Totals, err = s.Totals(ctx); err != nil {
		return f, err
	}
	f.Mailboxes = int(max(s.shares.Load().mailboxes.Messages, 0)) // those behind a damaged page may not be counted
	if f.Oldest, err = s.oldestMail(); err != nil {
		return f, err
	}
	if f.Policies, err = s.policyFigures(); err != nil {
		return f, err
	}
	f.Damaged = s.file.Damages.Count()
	space := s.file.Space()
	f.FileBytes = space.Size()
	f.FreeBytes = space.FreeBytes()
	if f.DiskFree, _, err = space.DiskFree(); err != nil {
		return f, err
	}
	return f, nil
}

// oldestMail returns when the first message of the log arrived. It skips damaged records.
func (s *Store) oldestMail() (received time.Time, err error) {
	err = s.file.View(func(tx *layered.Tx) error {
		l := s.mailLog(tx, 0)
		for key := format.SequenceKey(0); ; {
			var r format.Record
			var ok bool
			key, r, ok, err = l.next(l.all(), key)
			if ok {
				received = time.UnixMilli(r.ReceivedMillis).UTC()
			}
			if ok || key == nil || !errors.Is(err, storage.ErrDamaged) {
				return err
			}
		}
	})
	return received, err
}

// smallDepositBytes is the size of the envelope that Ready asks about, in bytes. With very small caps
// it is a sixteenth of the cap.
const smallDepositBytes = 4 << 10

// Ready returns nil if a small deposit could be kept now, or else the reason. The reason is
// storage.ErrFullForNewOwners if only mail for known owners could be kept, and storage.ErrPartlyDamaged
// if all mail could be kept, but some that the store has is damaged.
func (m *Mailbox) Ready(context.Context) error {
	if err := m.store.file.Ready(); err != nil {
		return err
	}
	return m.store.file.View(func(tx *layered.Tx) error {
		l := m.store.mailLog(tx, m.store.file.Age.Age())
		if err := l.loadState(tx); err != nil {
			return err
		}
		l.records.Get(format.SequenceKey(l.records.Sequence() + 1)) // the page for the next deposit may be damaged
		var full error
		switch newOwners := m.store.shares.Load().newOwners; {
		case !hasSpace(l.Totals, l.caps.all):
			full = storage.ErrFull
		case !hasSpace(newOwners, m.store.opts.Shares.NewOwners):
			full = storage.ErrFullForNewOwners
		case m.store.file.Damages.Count() > 0:
			return storage.ErrPartlyDamaged
		default:
			return nil
		}
		if _, _, expired, err := l.firstExpired(); expired || err != nil {
			return err // a deposit removes it first
		}
		return full
	})
}

// hasSpace reports whether a small deposit is below a cap or a share.
func hasSpace(t, max storage.Totals) bool {
	return within(format.Plus(t, min(smallDepositBytes, max.Bytes/16), 1), max)
}

// Usage returns how much mail the store holds, and how much of it counts towards each share.
func (m *Mailbox) Usage(context.Context) (u storage.Usage, err error) {
	err = m.store.file.View(func(tx *layered.Tx) error {
		l := m.store.mailLog(tx, 0)
		if err := l.loadState(tx); err != nil {
			return err
		}
		shares := m.store.shares.Load()
		u = storage.Usage{All: l.Totals, Onion: shares.onion, NewOwners: shares.newOwners}
		for _, t := range shares.sources {
			if t.Bytes > u.LargestSource.Bytes {
				u.LargestSource = t
			}
		}
		u.KnownOwners, err = knownOwners{owners: format.TreeOf(tx, format.OwnerBucket), age: m.store.file.Age.Age()}.count()
		return err
	})
	return u, err
}

// Totals returns the stored totals of all messages.
func (s *Store) Totals(context.Context) (t storage.Totals, err error) {
	err = s.file.View(func(tx *layered.Tx) error {
		l := s.mailLog(tx, 0)
		err := l.loadState(tx)
		t = l.Totals
		return err
	})
	return t, err
}
