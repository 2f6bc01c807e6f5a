package bolt

import (
	"bytes"
	"context"
	"errors"
)

// A record of the redo log has only the keys that it has changed. Those behind a lost one may therefore bring back a part
// of a message: a record that expiry does not find, an entry that nothing removes, or a copy that its record does not
// count, whose removal would take the copy of another owner with it.

// mendAfterLoss makes the records and the index agree, if the log has ever lost a record. The totals are left to Salvage.
func (s *Store) mendAfterLoss(ctx context.Context) error {
	if !errors.Is(s.viewNow(checkNothingLost), errLostChanges) {
		return nil
	}
	return s.writer.do(ctx, &task{work: func(t *txn) error {
		return errors.Join(t.mail.mendRecords(), t.hooks.mendRecords(), t.mail.dropStrayEntries())
	}})
}

// mendRecords calls mendRecord for each record that is not damaged.
func (l *recordLog) mendRecords() error {
	for key := []byte{0}; ; {
		next, r, ok, _ := l.next(l.all(), key)
		if next == nil {
			return l.saveState(l.records.Tx()) // the writer skips a transaction that has changed no key
		}
		if key = bytes.Clone(next); !ok || r.checkHead(key) != nil {
			continue
		}
		if err := l.mendRecord(key, r); err != nil {
			return err
		}
	}
}

// mendRecord lets expiry find a record, and gives it as many copies as the index has.
func (l *recordLog) mendRecord(key []byte, r record) error {
	if expiry := expiryKey(r.expiresMillis, key); !r.indexed {
		l.removedUpTo = min(l.removedUpTo, sequenceOf(key)-1)
	} else if l.records.Get(expiry) == nil {
		if err := l.records.Put(expiry, nil); err != nil {
			return err
		}
	}
	if !r.shared {
		return nil
	}
	owners, _ := l.copyOwners(key, r) // without its body it has none, and expiry removes it
	if len(owners) == 0 || len(owners) == int(r.copies) {
		return nil
	}
	r.copies = uint32(len(owners))
	return l.records.Put(key, r.encode())
}

// dropStrayEntries removes the entries of the index whose records are gone.
func (l *recordLog) dropStrayEntries() error {
	stray := map[string]entry{}
	err := l.owners.ForEach(func(k, v []byte) (err error) {
		if _, isTotals := l.layout.totalsOwner(k); !isTotals && l.records.Get(k[len(owner{}):]) == nil {
			stray[string(k)], err = decodeEntry(v)
		}
		return err
	})
	for k, e := range stray {
		l.shares.count(owner([]byte(k)), e.share, -int64(e.size), -1)
		err = errors.Join(err, l.owners.Delete([]byte(k)))
	}
	return err
}
