package bolt

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Recount counts all messages and returns their totals. It returns an error that says where
// if anything in the store contradicts them, or if a record of any other kind
// is damaged. It reads the whole store in one transaction, so it is for tests and repairs.
func (s *Store) Recount(ctx context.Context) (t storage.Totals, err error) {
	err = s.view(func(tx *layered.Tx) error {
		l := s.mailLog(tx, 0)
		t, err = l.recount(tx)
		if err != nil {
			return err
		}
		_, err := s.recountHooks(tx)
		return errors.Join(err, l.recountNotes(), checkHead(tx), checkEntries(tx))
	})
	if err == nil {
		err = s.recountShares(ctx)
	}
	return t, err
}

// recountShares compares the totals of the shares with the mail. They are in memory, so only
// the writer sees both in the same state.
func (s *Store) recountShares(ctx context.Context) error {
	err := s.writer.do(ctx, &task{work: func(t *txn) error {
		counted, err := countShares(t.tx)
		if err == nil && !counted.equal(&t.mail.shares.shareTotals) {
			err = fmt.Errorf("the totals of the shares are wrong: %w", errDamaged)
		}
		for k, held := range t.mail.shares.counted {
			if again, errCount := t.mail.countMailboxShare(k.mailbox, k.from); errCount != nil || again != held {
				err = errors.Join(err, errCount, fmt.Errorf("a source has %+v of a mailbox and its total says %+v: %w", again, held, errDamaged))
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
	counted := map[owner]storage.Totals{}
	order := expiryOrder{log: l}
	err = l.records.ForEach(func(k, v []byte) error {
		switch {
		case k[0] == totalsMark:
			return nil
		case k[0] == expiryMark:
			return order.checkKey(k)
		case v == nil && l.records.Get(k[:len(k)-1]) == nil:
			return fmt.Errorf("a body without a record: %w", errDamaged)
		case v == nil:
			return nil
		}
		return errors.Join(order.checkRecord(k), l.recountRecord(k, counted))
	})
	if err := errors.Join(err, order.err()); err != nil {
		return sum, err
	}
	for _, t := range counted {
		sum = plus(sum, t.Bytes, t.Messages)
	}
	if err := l.recountOwners(counted, sum.Messages); err != nil {
		return sum, err
	}
	if l.totals != sum {
		return sum, fmt.Errorf("the log has %+v and its totals say %+v: %w", sum, l.totals, errDamaged)
	}
	return sum, nil
}

// recountRecord adds the copies of one record to counted.
func (l *recordLog) recountRecord(key []byte, counted map[owner]storage.Totals) error {
	r, _, err := l.record(key)
	if err != nil {
		return err
	}
	if last := l.records.Sequence(); sequenceOf(key) > last {
		return fmt.Errorf("record %d, where %d is the last: %w", sequenceOf(key), last, errDamaged)
	}
	if _, err := l.body(key, r); err != nil {
		return err
	}
	if err := r.checkHead(key); err != nil {
		return err
	}
	owners, err := l.ownersOf(key, r)
	if err != nil {
		return err
	}
	var copies uint32
	for _, o := range owners {
		if l.layout.indexed() {
			e, ok, err := l.entry(o, key)
			if err != nil {
				return err
			}
			if !ok { // the owner has removed its copy
				continue
			}
			if int64(e.size) != r.countedBytes() {
				return fmt.Errorf("an entry of %d bytes for a record of %d: %w", e.size, r.countedBytes(), errDamaged)
			}
		}
		counted[o] = plus(counted[o], r.countedBytes(), 1)
		copies++
	}
	if copies != r.copies {
		return fmt.Errorf("a record with %d copies says %d: %w", copies, r.copies, errDamaged)
	}
	return nil
}

// recountOwners compares the totals of each owner with what was counted, and the
// number of entries with the number of copies.
func (l *recordLog) recountOwners(counted map[owner]storage.Totals, copies int64) error {
	var entries int64
	err := l.owners.ForEach(func(k, v []byte) error {
		o, ok := l.layout.totalsOwner(k)
		if !ok {
			entries++
			return nil
		}
		t, err := decodeTotals(v)
		if err == nil && t != counted[o] {
			err = fmt.Errorf("an owner has %+v and its totals say %+v: %w", counted[o], t, errDamaged)
		}
		delete(counted, o)
		return err
	})
	if err != nil {
		return err
	}
	if l.layout.indexed() && entries != copies {
		return fmt.Errorf("%d entries for %d copies: %w", entries, copies, errDamaged)
	}
	if len(counted) > 0 {
		return fmt.Errorf("%d owners without totals: %w", len(counted), errDamaged)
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
	if r.indexed {
		e.records++
		return nil
	}
	if r.expiresMillis < e.newestMillis || r.expiresMillis > e.log.newestMillis || sequenceOf(key) <= e.log.removedUpTo {
		return fmt.Errorf("record %d expires out of order: %w", sequenceOf(key), errDamaged)
	}
	e.newestMillis = r.expiresMillis
	return nil
}

func (e *expiryOrder) checkKey(k []byte) error {
	e.expiries++
	expires, key := parseExpiryKey(k)
	if r, ok, err := e.log.record(key); !ok || !r.indexed || r.expiresMillis != expires {
		return errors.Join(err, fmt.Errorf("an expiry without its record: %w", errDamaged))
	}
	return nil
}

func (e *expiryOrder) err() error {
	if e.records != e.expiries {
		return fmt.Errorf("%d expiries for %d records out of order: %w", e.expiries, e.records, errDamaged)
	}
	return nil
}
