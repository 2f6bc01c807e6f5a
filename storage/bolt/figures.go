package bolt

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
)

// Figures returns the totals and the number of mailboxes, and finds the oldest message and the free space.
func (s *Store) Figures(ctx context.Context) (f storage.Figures, err error) {
	f.WriteFailures, f.LastFailure = s.writer.failures.summary()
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
	f.Damaged = s.damages.count()
	space := s.writer.space
	f.FileBytes = space.Size()
	f.FreeBytes = space.FreeBytes()
	if f.DiskFree, _, err = space.DiskFree(); err != nil {
		return f, err
	}
	return f, nil
}

// oldestMail returns when the first message of the log arrived. It skips damaged records.
func (s *Store) oldestMail() (received time.Time, err error) {
	err = s.view(func(tx *bbolt.Tx) error {
		l := s.mailLog(tx, 0)
		for key := sequenceKey(0); ; {
			var r record
			var ok bool
			key, r, ok, err = l.next(l.all(), key)
			if ok {
				received = time.UnixMilli(r.received).UTC()
			}
			if ok || key == nil || !errors.Is(err, errDamaged) {
				return err
			}
		}
	})
	return received, err
}
