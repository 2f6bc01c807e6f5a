package bolt

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// A transaction collects the expired copies that it removes, and writes them to storage.ExpiredRows when it is finished.
// The list is therefore committed or rolled back with the removals, whatever becomes of each task.

// listedCopy is a copy that was removed after its expiry.
type listedCopy struct {
	owner    owner
	sequence uint64
	expires  int64 // as in record
	share    share
}

// listIfExpired is called for each copy that is removed.
func (l *recordLog) listIfExpired(key []byte, r record, o owner, e entry) {
	if l.store.opts.ListExpired && e.share&isExtra == 0 && l.expired(key, r) {
		l.listed = append(l.listed, listedCopy{o, sequenceOf(key), r.expires, e.share})
	}
}

// unlist leaves out the records of a refused deposit, which may have expired at once.
func (l *recordLog) unlist(sequences []uint64) {
	l.listed = slices.DeleteFunc(l.listed, func(c listedCopy) bool { return slices.Contains(sequences, c.sequence) })
}

// appendListed appends what the transaction has listed. now is the wall-clock time at l.age.
func (l *recordLog) appendListed(all []storage.ExpiredCopy, now time.Time) []storage.ExpiredCopy {
	for _, c := range l.listed {
		e := storage.ExpiredCopy{Name: storage.Name(c.owner), Delivery: !l.layout.indexed(), At: now.Add(l.until(c.expires))}
		if !e.Delivery {
			e.Position, e.Shortened, e.Known = c.sequence, c.share&isShortened != 0, c.share&toNewOwner == 0
		}
		all = append(all, e)
	}
	return all
}

// listedPerRow keeps a row below half a page, because a full file may have no long run of free pages.
const listedPerRow = 40

// writeListed writes the rows. If they need a damaged page, the list is lost and the removals are committed without it.
func (t *txn) writeListed() error {
	all := t.hooks.appendListed(t.mail.appendListed(nil, t.now), t.now)
	if len(all) == 0 {
		return nil
	}
	err := guard.Do(func() error { return t.putListed(all) })
	if errors.Is(err, guard.ErrPage) {
		t.mail.store.damaged("a page of the rows, so expired mail is not counted", err)
		return nil
	}
	return err
}

// putListed gives the rows random keys, because a compaction or a restore sets back the number of the transaction.
func (t *txn) putListed(all []storage.ExpiredCopy) error {
	rows := t.recorded(rowsOf(t.tx))
	for some := range slices.Chunk(all, listedPerRow) {
		var value []byte
		for _, c := range some {
			value = storage.AppendExpired(value, c)
		}
		key := fmt.Appendf(nil, "%s%012x/%.16s", storage.ExpiredRows, t.mail.age.Milliseconds(), rand.Text())
		if err := rows.Put(key, encodeRow(key, value)); err != nil {
			return err
		}
	}
	return nil
}

// removeExpired removes the expired records of one log, which open returns for a reader, and in for the writer.
func (s *Store) removeExpired(ctx context.Context, open func(*bbolt.Tx, time.Duration) recordLog, in func(*txn) *recordLog) error {
	var found bool
	err := s.view(func(tx *bbolt.Tx) (err error) {
		l := open(tx, s.age.Age())
		if err = l.loadState(tx); err == nil {
			_, _, found, err = l.firstExpired()
		}
		return err
	})
	if !found && !errors.Is(err, guard.ErrPage) { // the writer can leave out a damaged page
		return err
	}
	for removed := maxAcknowledged; removed >= maxAcknowledged; {
		err := s.writer.do(ctx, &task{work: func(t *txn) (err error) {
			removed, err = in(t).expire(maxAcknowledged)
			return err
		}})
		if err != nil {
			return err
		}
	}
	return nil
}
