package bolt

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Recount counts all messages and returns their totals. It returns an error that says where
// if anything in the store contradicts them, or if a record of any other kind
// is damaged. It reads the whole store in one transaction, so it is for tests and repairs.
func (s *Store) Recount(ctx context.Context) (t storage.Totals, err error) {
	err = s.file.View(func(tx *layered.Tx) error {
		l := s.mailLog(tx, 0)
		t, err = l.recount(tx)
		if err != nil {
			return err
		}
		_, err := s.recountHooks(tx)
		return errors.Join(err, l.recountNotes(), format.CheckHead(tx), format.CheckEntries(tx))
	})
	if err == nil {
		err = s.recountShares(ctx)
	}
	return t, err
}

// recountShares compares the totals of the shares with the mail. They are in memory, so only
// the writer sees both in the same state.
func (s *Store) recountShares(ctx context.Context) error {
	err := s.do(ctx, &task{work: func(t *txn) error {
		counted, err := countShares(t.tx)
		if err == nil && !counted.equal(&t.mail.shares.shareTotals) {
			err = fmt.Errorf("the totals of the shares are wrong: %w", storage.ErrDamaged)
		}
		for k, held := range t.mail.shares.counted {
			if again, errCount := t.mail.countMailboxShare(k.mailbox, k.from); errCount != nil || again != held {
				err = errors.Join(err, errCount, fmt.Errorf("a source has %+v of a mailbox and its total says %+v: %w", again, held, storage.ErrDamaged))
			}
		}
		return err
	}})
	if errors.Is(err, storage.ErrBroken) {
		return nil // there is no writer, and no deposit that depends on the shares
	}
	return err
}

// recount reads the whole log, counts its records, and returns their totals. It
// returns an error that says where if anything in the log contradicts them.
func (l *recordLog) recount(tx *layered.Tx) (sum storage.Totals, err error) {
	if err := l.loadState(tx); err != nil {
		return sum, err
	}
	counted := map[format.Owner]storage.Totals{}
	order := expiryOrder{log: l}
	err = l.records.ForEach(func(k, v []byte) error {
		switch {
		case k[0] == format.TotalsMark:
			return nil
		case k[0] == format.ExpiryMark:
			return order.checkKey(k)
		case v == nil && l.records.Get(k[:len(k)-1]) == nil:
			return fmt.Errorf("a body without a record: %w", storage.ErrDamaged)
		case v == nil:
			return nil
		}
		return errors.Join(order.checkRecord(k), l.recountRecord(k, counted))
	})
	if err := errors.Join(err, order.err()); err != nil {
		return sum, err
	}
	for _, t := range counted {
		sum = format.Plus(sum, t.Bytes, t.Messages)
	}
	if err := l.recountOwners(counted, sum.Messages); err != nil {
		return sum, err
	}
	if l.Totals != sum {
		return sum, fmt.Errorf("the log has %+v and its totals say %+v: %w", sum, l.Totals, storage.ErrDamaged)
	}
	return sum, nil
}

// recountRecord adds the copies of one record to counted.
func (l *recordLog) recountRecord(key []byte, counted map[format.Owner]storage.Totals) error {
	r, _, err := l.record(key)
	if err != nil {
		return err
	}
	if last := l.records.Sequence(); format.SequenceOf(key) > last {
		return fmt.Errorf("record %d, where %d is the last: %w", format.SequenceOf(key), last, storage.ErrDamaged)
	}
	if _, err := l.body(key, r); err != nil {
		return err
	}
	if err := r.CheckHead(key); err != nil {
		return err
	}
	owners, err := l.ownersOf(key, r)
	if err != nil {
		return err
	}
	var copies uint32
	for _, o := range owners {
		if l.layout.Indexed() {
			e, ok, err := l.entry(o, key)
			if err != nil {
				return err
			}
			if !ok { // the owner has removed its copy
				continue
			}
			if int64(e.Size) != r.CountedBytes() {
				return fmt.Errorf("an entry of %d bytes for a record of %d: %w", e.Size, r.CountedBytes(), storage.ErrDamaged)
			}
		}
		counted[o] = format.Plus(counted[o], r.CountedBytes(), 1)
		copies++
	}
	if copies != r.Copies {
		return fmt.Errorf("a record with %d copies says %d: %w", copies, r.Copies, storage.ErrDamaged)
	}
	return nil
}

// recountOwners compares the totals of each owner with what was counted, and the
// number of entries with the number of copies.
func (l *recordLog) recountOwners(counted map[format.Owner]storage.Totals, copies int64) error {
	var entries int64
	err := l.owners.ForEach(func(k, v []byte) error {
		o, ok := l.layout.TotalsOwner(k)
		if !ok {
			entries++
			return nil
		}
		t, err := format.DecodeTotals(v)
		if err == nil && t != counted[o] {
			err = fmt.Errorf("an owner has %+v and its totals say %+v: %w", counted[o], t, storage.ErrDamaged)
		}
		delete(counted, o)
		return err
	})
	if err != nil {
		return err
	}
	if l.layout.Indexed() && entries != copies {
		return fmt.Errorf("%d entries for %d copies: %w", entries, copies, storage.ErrDamaged)
	}
	if len(counted) > 0 {
		return fmt.Errorf("%d owners without totals: %w", len(counted), storage.ErrDamaged)
	}
	return nil
}

// expiryOrder checks that each record of a log is found when it expires: it is in the index
// of expiries, or it expires in the order of the log.
type expiryOrder struct {
	log          *recordLog
	newestMillis int64 // expiry of the last record in order
	records      int   // how many records say that they are in the index
	expiries     int   // how many keys the index has
}

func (e *expiryOrder) checkRecord(key []byte) error {
	r, _, err := e.log.record(key)
	if err != nil {
		return err
	}
	if r.Indexed {
		e.records++
		return nil
	}
	if r.ExpiresMillis < e.newestMillis || r.ExpiresMillis > e.log.NewestMillis || format.SequenceOf(key) <= e.log.RemovedUpTo {
		return fmt.Errorf("record %d expires out of order: %w", format.SequenceOf(key), storage.ErrDamaged)
	}
	e.newestMillis = r.ExpiresMillis
	return nil
}

func (e *expiryOrder) checkKey(k []byte) error {
	e.expiries++
	expires, key := format.ParseExpiryKey(k)
	if r, ok, err := e.log.record(key); !ok || !r.Indexed || r.ExpiresMillis != expires {
		return errors.Join(err, fmt.Errorf("an expiry without its record: %w", storage.ErrDamaged))
	}
	return nil
}

func (e *expiryOrder) err() error {
	if e.records != e.expiries {
		return fmt.Errorf("%d expiries for %d records out of order: %w", e.expiries, e.records, storage.ErrDamaged)
	}
	return nil
}

// recountComputers compares the totals of each home computer with its deliveries.
func (l *recordLog) recountComputers() error {
	counted := &format.Computers{First: l.computers.First}
	err := l.records.ForEach(func(k, v []byte) error {
		if v == nil || k[0] >= format.ExpiryMark {
			return nil
		}
		r, err := format.DecodeRecord(v, l.OldTTLMillis)
		if err == nil {
			counted.Count(r.Computer, r.CountedBytes(), 1)
		}
		return err
	})
	if err != nil || len(counted.Held) != len(l.computers.Held) {
		return errors.Join(err, errComputers)
	}
	for _, t := range counted.Held {
		if l.computers.Of(t.Computer) != t.Totals {
			return errComputers
		}
	}
	return nil
}

var errComputers = fmt.Errorf("the totals of the home computers are wrong: %w", storage.ErrDamaged)
