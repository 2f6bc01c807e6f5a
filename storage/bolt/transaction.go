package bolt

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// task is a file.Task whose work gets the tables. It may run twice, and what it writes before a refusal is committed.
type task struct {
	work          func(*txn) error
	bytes         int
	pages         int64
	isBookkeeping bool
}

// do commits a task: see file.File.Do.
func (s *Store) do(ctx context.Context, t *task) error {
	run := func(_ *layered.Tx, w file.Work) error { return t.work(w.(*txn)) }
	return s.file.Do(ctx, file.Task{Run: run, Bytes: t.bytes, Pages: t.pages, IsBookkeeping: t.isBookkeeping})
}

// tables implements file.Tables.
type tables struct{ store *Store }

// Begin implements file.Tables. The store gets the new totals of the shares when the transaction is durable.
func (ts tables) Begin(tx *layered.Tx, upkeep bool) (file.Work, error) {
	s := ts.store
	age, now := s.file.Age.Now()
	t := &txn{tx: tx, mail: s.mailLog(tx, age), hooks: s.hookLog(tx, age), now: now, counted: s.counted}
	t.mail.keepsExpired, t.hooks.keepsExpired = !upkeep, !upkeep
	s.counted = nil // End puts them back
	if t.counted == nil {
		t.counted = &counts{mailboxes: mailboxShares{}}
	}
	t.mail.shares = &shareLedger{
		shareTotals: *s.shares.Load(), counted: t.counted.mailboxes, limits: s.opts.Shares,
		known: knownOwners{format.TreeOf(tx, format.OwnerBucket), age, &t.counted.owners},
	}
	shares := &t.mail.shares.shareTotals
	tx.OnDurable(func() { s.shares.Store(shares) })
	return t, errors.Join(t.mail.loadState(tx), t.hooks.loadState(tx))
}

// IsRefusal implements file.Tables. A task that returns such an error must have written nothing that may not stay.
func (tables) IsRefusal(err error) bool {
	_, revision := errors.AsType[*storage.RevisionError](err)
	return revision || errors.Is(err, storage.ErrFull) || errors.Is(err, storage.ErrGone) || errors.Is(err, storage.ErrChanged)
}

// withRollback returns an error with the text of err that is no refusal, for a task that has already written something.
func withRollback(err error) error { return errors.New(err.Error()) }

// Reload implements file.Tables. Live challenges and reserved delivery ids stay valid.
func (ts tables) Reload(tx *layered.Tx) {
	s := ts.store
	s.loadShares(tx)
	s.counted = nil
	s.policies.forget()
	s.noteChanges.forget()
}

// txn is the tables in one write transaction. It implements file.Work.
type txn struct {
	tx          *layered.Tx
	mail, hooks recordLog
	now         time.Time // the best known wall-clock time
	expired     bool      // expireOnce was called
	counted     *counts
}

// counts are what transactions have counted for those that follow. A transaction that fails drops them.
type counts struct {
	mailboxes mailboxShares
	owners    ownerCounts
}

// expire removes expired mail and deliveries until it has removed enough copies or
// all. It returns how many copies it removed.
func (t *txn) expire(enough int) (removed int, err error) {
	if removed, err = t.mail.expire(enough); err != nil {
		return removed, err
	}
	n, err := t.hooks.expire(enough - removed)
	return removed + n, err
}

// expireOnce removes expired mail and deliveries, unless it has done so in this transaction.
// All callers that share a commit need the same removals.
func (t *txn) expireOnce() error {
	if t.expired {
		return nil
	}
	t.expired = true
	_, err := t.expire(expirePerCommit)
	return err
}

// MakeRoom implements file.Work.
func (t *txn) MakeRoom() (freed bool, err error) {
	removed, err := t.expire(maxAcknowledged)
	return removed > 0, err
}

// Finish implements file.Work.
func (t *txn) Finish() error {
	if err := t.writeExpiredCopies(); err != nil {
		return err
	}
	return errors.Join(t.mail.saveState(t.tx), t.hooks.saveState(t.tx))
}

// End implements file.Work.
func (t *txn) End(isKept bool) {
	s := t.mail.store
	s.noteChanges.rollback()
	if isKept {
		s.counted = t.counted
	}
}

// acknowledgeMail removes the owner's copy of an envelope, and remembers that the person
// removes mail. It reports whether there was one and it was unexpired.
func (t *txn) acknowledgeMail(key []byte, o, person format.Owner) (bool, error) {
	e, _, err := t.mail.entry(o, key)
	if err != nil {
		return false, err
	}
	ok, err := t.mail.acknowledge(key, []format.Owner{o})
	if ok && err == nil {
		err = t.mail.shares.known.removed(person, e.Share.Source())
	}
	return ok, err
}

// maxAcknowledged is how many records one commit removes at most: the pages that it
// writes must fit into the free space that deposits leave alone.
const maxAcknowledged = 64

// acknowledge calls remove for each of keys, in as many commits as it takes. It returns
// how often remove reported true.
func (s *Store) acknowledge(ctx context.Context, keys [][]byte, remove func(*txn, []byte) (bool, error)) (removed int, err error) {
	for some := range slices.Chunk(keys, maxAcknowledged) {
		n := 0
		err := s.do(ctx, &task{work: func(t *txn) error {
			n = 0 // the writer may run a task again
			for _, key := range some {
				ok, err := remove(t, key)
				if err != nil {
					return err
				}
				if ok {
					n++
				}
			}
			return nil
		}})
		if err != nil {
			return removed, err
		}
		removed += n
	}
	return removed, nil
}

// tree is a bucket whose pages are checked before bbolt uses them.
type tree = layered.Tree
