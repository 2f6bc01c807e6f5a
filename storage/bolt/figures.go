package bolt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// keysPerView is how many keys one transaction of Figures reads at most. A deposit that makes the file
// grow may have to wait for the end of all read transactions.
const keysPerView = 10_000

// Figures counts the mailboxes and the policies, and finds the oldest message and the free space. It reads the index of
// the mail, which takes 0.2 seconds for 500,000 mailboxes, but no mail.
func (s *Store) Figures(ctx context.Context) (f storage.Figures, err error) {
	f.WriteFailures, f.LastFailure = s.writer.failures.summary()
	if f.Totals, err = s.Totals(ctx); err != nil {
		return f, err
	}
	if f.Mailboxes, err = s.countMailboxes(ctx); err != nil {
		return f, err
	}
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

// countMailboxes counts the mailboxes by their totals.
func (s *Store) countMailboxes(ctx context.Context) (n int, err error) {
	for next := []byte{}; next != nil && err == nil; {
		if err = ctx.Err(); err != nil {
			break
		}
		err = s.view(func(tx *bbolt.Tx) (err error) {
			mail, from := treeOf(tx, mailIndexBucket), next
			defer func() {
				if p := recover(); p != nil { // the mailboxes on a damaged page are not counted
					guard.Explain(p, &err)
					s.damaged(fmt.Sprintf("a page of mail, behind %x", from), err)
					next, err = s.keyBehind(mail, from), nil
				}
			}()
			c := mail.Cursor()
			k, _ := c.Seek(next)
			for i := 0; k != nil && i < keysPerView; i++ {
				if _, ok := mailLayout.totalsOwner(k); ok {
					n++
				}
				from = k
				k, _ = c.Next()
			}
			next = bytes.Clone(k)
			return nil
		})
	}
	return n, err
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
