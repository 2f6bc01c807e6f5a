package bolt

import (
	"bytes"
	"context"
	"errors"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
)

// A record of the redo log has only the keys that it has changed. Those behind a lost one may therefore bring back a part
// of a message: a record that expiry does not find, an entry that nothing removes, or a copy that its record does not
// count, whose removal would take the copy of another owner with it.

// mendAfterLoss makes the records and the index agree, if the log has ever lost a record. The totals are left to Salvage.
func (s *Store) mendAfterLoss(ctx context.Context) error {
	if !errors.Is(s.file.View(format.CheckNothingLost), format.ErrLostChanges) {
		return nil
	}
	return s.do(ctx, &task{work: func(t *txn) error {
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
		if key = bytes.Clone(next); !ok || r.CheckHead(key) != nil {
			continue
		}
		if err := l.mendRecord(key, r); err != nil {
			return err
		}
	}
}

// mendRecord lets expiry find a record, and gives it as many copies as the index has.
func (l *recordLog) mendRecord(key []byte, r format.Record) error {
	if expiry := format.ExpiryKey(r.ExpiresMillis, key); !r.Indexed {
		l.RemovedUpTo = min(l.RemovedUpTo, format.SequenceOf(key)-1)
	} else if l.records.Get(expiry) == nil {
		if err := l.records.Put(expiry, nil); err != nil {
			return err
		}
	}
	if !r.Shared {
		return nil
	}
	owners, _ := l.copyOwners(key, r) // without its body it has none, and expiry removes it
	if len(owners) == 0 || len(owners) == int(r.Copies) {
		return nil
	}
	r.Copies = uint32(len(owners))
	return l.records.Put(key, r.Encode())
}

// dropStrayEntries removes the entries of the index whose records are gone.
func (l *recordLog) dropStrayEntries() error {
	stray := map[string]format.Entry{}
	err := l.owners.ForEach(func(k, v []byte) (err error) {
		if _, isTotals := l.layout.TotalsOwner(k); !isTotals && l.records.Get(k[len(format.Owner{}):]) == nil {
			stray[string(k)], err = format.DecodeEntry(v)
		}
		return err
	})
	for k, e := range stray {
		l.shares.count(format.Owner([]byte(k)), e.Share, -int64(e.Size), -1)
		err = errors.Join(err, l.owners.Delete([]byte(k)))
	}
	return err
}
