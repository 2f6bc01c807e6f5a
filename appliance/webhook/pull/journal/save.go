package journal

import (
	"encoding/binary"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// appendFill is how full a page is before bbolt begins another. The log grows only at its end.
const appendFill = 0.95

// Save writes entries into the log and into the ledger, in one transaction. It adds new
// ones, and gives them a Number. Once it returns nil, the changes survive a crash.
// After an error, the journal is as it was.
//
// If the log would become too large, Save removes the oldest settled deliveries. The ledger
// counts an entry's age from now, or from the time at which the relay claims to have received a
// delivery, whichever is later.
func (j *Journal) Save(now time.Time, entries ...*Entry) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.saveRecent(now, entries) {
		return nil
	}
	numbers := make([]uint64, len(entries))
	err := j.change(func(t trees) (err error) {
		for i, e := range entries {
			if numbers[i], err = j.save(t, e, now); err != nil {
				return err
			}
		}
		return j.makeRoom(t)
	})
	if err != nil {
		return err
	}
	for i, e := range entries {
		e.Number, e.Sealed = numbers[i], nil
	}
	return nil
}

// save writes one entry and returns its number.
func (j *Journal) save(t trees, e *Entry, now time.Time) (number uint64, err error) {
	number = e.Number
	if number == 0 {
		if number, err = t.log.NextSequence(); err != nil {
			return 0, err
		}
		if err := t.requests.Put(numberKey(number), e.Sealed); err != nil {
			return 0, err
		}
	}
	key := numberKey(number)
	h := headOf(e, e.sizeInLog(t.requests.Get(key)))
	if old := t.log.Get(key); old != nil {
		j.log.subtract(parseHead(old))
	} else if e.Number != 0 {
		return number, nil // removed from the log meanwhile
	}
	j.log.add(h)
	record, err := j.pack(e, key, h)
	if err != nil {
		return 0, err
	}
	if err := t.log.Put(key, record); err != nil {
		return 0, err
	}
	return number, j.ledger.record(t.ledger, e, now)
}

// numberKey returns the key of a delivery in the log.
func numberKey(number uint64) []byte { return binary.BigEndian.AppendUint64(nil, number) }

// trees are the parts of the file in a transaction.
type trees struct{ ledger, log, requests boltfile.Tree }

// change commits the recent results and the changes of fn in one transaction, and corrects the counts if it fails. The
// caller holds the lock.
func (j *Journal) change(fn func(trees) error) error {
	j.ledger.shares.begin()
	j.log.shares.begin()
	ledgerBefore, forgottenBefore, logBefore := j.ledger.bytes, j.ledger.forgotten, j.log
	err := j.update(func(tx *bbolt.Tx) error {
		t := trees{boltfile.TreeOf(tx, ledgerTree), boltfile.TreeOf(tx, logTree), boltfile.TreeOf(tx, requestTree)}
		t.log.FillPercent, t.requests.FillPercent = appendFill, appendFill
		if err := j.moveRecent(t); err != nil {
			return err
		}
		return fn(t)
	})
	j.recent.committed(err)
	if err != nil {
		j.ledger.shares.undo()
		j.log.shares.undo()
		j.ledger.bytes, j.ledger.forgotten, j.log = ledgerBefore, forgottenBefore, logBefore
	}
	return err
}

func (u *usage) add(h head)      { u.change(h, 1) }
func (u *usage) subtract(h head) { u.change(h, -1) }

func (u *usage) change(h head, sign int64) {
	u.bytes += sign * h.bytes
	u.shares.change(h.hook, sign*h.bytes)
	if h.waits {
		u.waiting += sign
		u.waitingBytes += sign * h.bytes
	}
	if h.failed {
		u.failed += sign
	}
}
