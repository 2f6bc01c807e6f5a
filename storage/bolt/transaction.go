package bolt

import (
	"context"
	"errors"
	"slices"
	"time"

	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/age"
)

// txn is one write transaction. Only the writer uses it.
type txn struct {
	tx          *layered.Tx
	mail, hooks recordLog
	now         time.Time // the best known wall-clock time
	expired     bool      // expireOnce was called
	headWhole   bool      // the head matched its checksum when t began
	forced      bool      // commitAnyway was called
	keepCounted func()    // is called if the store is as t has left it
}

// newTxn begins the work of a transaction.
func newTxn(tx *layered.Tx, s *Store) (*txn, error) {
	age, now := s.age.Now()
	t := &txn{tx: tx, mail: s.mailLog(tx, age), hooks: s.hookLog(tx, age), now: now, headWhole: format.CheckHead(tx) == nil}
	t.loadShares(s, age)
	return t, errors.Join(t.mail.loadState(tx), t.hooks.loadState(tx))
}

// counts are what transactions have counted for those that follow. A transaction that fails drops them.
type counts struct {
	mailboxes mailboxShares
	owners    ownerCounts
}

// loadShares prepares what the shares need. The store gets the new totals when t is committed.
func (t *txn) loadShares(s *Store, age time.Duration) {
	counted := s.counted
	if counted == nil {
		counted = &counts{mailboxes: mailboxShares{}}
	}
	ledger := &shareLedger{
		shareTotals: *s.shares.Load(), counted: counted.mailboxes, limits: s.opts.Shares,
		known: knownOwners{format.TreeOf(t.tx, format.OwnerBucket), age, &counted.owners},
	}
	s.counted = nil // keepCounted puts it back
	t.keepCounted = func() { s.counted = counted }
	t.tx.OnDurable(func() {
		s.shares.Store(&ledger.shareTotals)
		t.keepCounted()
	})
	t.mail.shares = ledger
}

// commitAnyway is a task that makes bbolt commit, even if nothing has changed.
func (s *Store) commitAnyway(t *txn) error {
	t.forced = true
	t.tx.NeedCommit()
	return t.tx.Bucket(format.HeadBucket).Put(format.ClockKey, s.age.Save())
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

// finish writes what every commit contains.
func (t *txn) finish(a *age.Clock) error {
	if err := t.writeExpiredCopies(); err != nil {
		return err
	}
	err := errors.Join(t.mail.saveState(t.tx), t.hooks.saveState(t.tx), t.tx.Bucket(format.HeadBucket).Put(format.ClockKey, a.Save()))
	if err != nil || !t.headWhole { // a damaged head keeps its wrong checksum
		return err
	}
	return format.SumHead(t.tx)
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
		err := s.writer.do(ctx, &task{work: func(t *txn) error {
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

// view calls fn in a read transaction. What fn reads is valid only until it returns. fn must not
// call view, because replaceFile may be waiting for fn to return. If the file is being opened again after
// a failed write, view waits for a moment.
func (s *Store) view(fn func(*layered.Tx) error) error {
	if s.writer.isClosed() {
		return storage.ErrClosed
	}
	err := s.viewNow(fn)
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		s.writer.awaitAttempt()
		err = s.viewNow(fn)
	}
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		return s.errNotOpen()
	}
	return err
}

func (s *Store) viewNow(fn func(*layered.Tx) error) error {
	s.replacing.RLock()
	defer s.replacing.RUnlock()
	return guard.Do(func() error {
		s.first.Touch()
		return s.durable.View(s.db, fn)
	})
}

// tree is a bucket whose pages are checked before bbolt uses them.
type tree = layered.Tree
