package journal

import (
	"bytes"
	"encoding/binary"
	"iter"
	"maps"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// appendFill is how full a page is before bbolt begins another. The log grows only at its end.
const appendFill = 0.95

// Save writes entries into the log and into the ledger, in one transaction. It adds new
// ones, and gives them a Number. Once it returns nil, the changes survive a crash.
// After an error, the journal is as it was.
//
// If the log would become too large, Save removes settled deliveries, and owed failures last. The ledger
// counts an entry's age from now, or from the time at which the relay claims to have received a
// delivery, whichever is later.
func (j *Journal) Save(now time.Time, entries ...*Entry) error { return j.saveAll(now, entries, true) }

// SaveUnsynced is like Save, but may leave out the sync. The changes then survive the end of the process, and a power cut
// only after the next Save, which needs no entries.
func (j *Journal) SaveUnsynced(now time.Time, entries ...*Entry) error {
	return j.saveAll(now, entries, false)
}

func (j *Journal) saveAll(now time.Time, entries []*Entry, sync bool) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.saveRecent(now, entries, sync) {
		return nil
	}
	numbers := make([]uint64, len(entries))
	err := j.change(func(t trees) (err error) {
		for i, e := range entries {
			if numbers[i], err = j.save(t, e, now); err != nil {
				return err
			}
		}
		return j.makeRoom(t, now)
	})
	if err != nil {
		return err
	}
	for i, e := range entries {
		if e.Number == 0 {
			e.sealedBytes = len(e.Sealed)
		}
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
		if err := putRequest(t.requests, number, e.Sealed); err != nil {
			return 0, err
		}
	}
	key := numberKey(number)
	h := headOf(e, e.sizeInLog(t.requests, key))
	var before Entry
	if old := t.log.Get(key); old != nil {
		j.log.subtract(parseHead(old))
		if e.Event != [32]byte{} && (e.Failed() || e.has(Skipped) || e.has(Dropped)) { // only these can clear a mark
			before, _ = j.unpack(key, old) // e was read from it
		}
	} else if e.Number != 0 {
		return number, nil // it was removed from the log meanwhile
	}
	j.log.add(h)
	j.noteOwed(number, e)
	record, err := j.pack(e, key, h)
	if err != nil {
		return 0, err
	}
	if err := t.log.Put(key, record); err != nil {
		return 0, err
	}
	return number, j.ledger.record(t.ledger, e, &before, now)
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
		j.owed = nil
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
	if h.otherKey {
		u.otherKey += sign
	}
}

// roomParts says how much of a full log Save empties at once: 1/roomParts of it. It then has
// room for a while, and need not look for settled deliveries each time.
const roomParts = 64

// Expire removes the entries of the ledger that are a day older than MaxAge and at least eight days old,
// and the settled deliveries that have been in the log for too long, as Limits says. now must not come from a clock that
// may have jumped ahead.
func (j *Journal) Expire(now time.Time) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.commitRecent(); err != nil {
		return err
	}
	var old, entries [][]byte
	err := j.view(func(tx *bbolt.Tx) error {
		log := boltfile.TreeOf(tx, logTree)
		isNeeded := j.needed(log)
		for key, h := range j.settled(log) {
			if now.Sub(h.arrived) < j.limits.LogAge || h.otherKey {
				continue
			}
			if isKept := j.limits.KeepOwed && h.failed && j.isOwed(log, key); !isKept && !isNeeded(key) {
				old = append(old, bytes.Clone(key))
			}
		}
		entries = expired(boltfile.TreeOf(tx, ledgerTree), now, max(j.MaxAge()-hookage.Default, 0))
		return nil
	})
	if err != nil || len(old)+len(entries) == 0 {
		return err
	}
	return j.change(func(t trees) error {
		if err := j.ledger.forget(t.ledger, entries, now); err != nil {
			return err
		}
		if _, err := j.settleFailures(t, old); err != nil {
			return err
		}
		return j.remove(t, old)
	})
}

// expired returns the keys of the ledger that are expired at now. Entries last longer than their expiry says,
// except for the entries of unverified deliveries.
func expired(ledger boltfile.Tree, now time.Time, longer time.Duration) (keys [][]byte) {
	c := ledger.Cursor()
	for key, value := c.First(); key != nil; key, value = c.Next() {
		at := now.Add(-longer)
		if key[0] == 'i' && receivedOf(value) == 0 {
			at = now
		}
		if expiryOf(value) <= at.UnixMilli() && string(key) != forgottenKey {
			keys = append(keys, bytes.Clone(key))
		}
	}
	return keys
}

// settled yields the keys and heads of the deliveries that do not wait, oldest first.
func (j *Journal) settled(log boltfile.Tree) iter.Seq2[[]byte, head] {
	return func(yield func([]byte, head) bool) {
		c := log.Cursor()
		for key, record := c.First(); key != nil; key, record = c.Next() {
			if h := j.head(key, record); !h.waits && !yield(key, h) {
				return
			}
		}
	}
}

// makeRoom removes settled deliveries if the log is too large: first those that are owed to nobody, and then the owed
// failures, of which the log has the only copy. Each time it begins with the hooks that take more than an equal share, so that
// a flood on one hook does not evict the deliveries of the others.
func (j *Journal) makeRoom(t trees, now time.Time) error {
	if j.log.bytes <= j.limits.LogBytes {
		return nil
	}
	max := j.limits.LogBytes - j.limits.LogBytes/roomParts
	share, isNeeded := max/int64(len(j.log.shares.bytes)), j.needed(t.log)
	staysLast := func(key []byte, _ head) bool { return isNeeded(key) }
	staysFirst := func(key []byte, h head) bool { return (h.failed && j.isOwed(t.log, key)) || isNeeded(key) }
	for _, stays := range []func([]byte, head) bool{staysFirst, staysLast} {
		for _, part := range []int64{share, 0} {
			if err := j.removeOldest(t, now, max, part, stays); err != nil {
				return err
			}
		}
	}
	return j.removeOldest(t, now, j.limits.LogBytes, 0, func([]byte, head) bool { return false })
}

// removeOldest removes the oldest settled deliveries until the log has at most max bytes. It leaves the deliveries of
// hooks that take at most part, and those that stays names. An accepted delivery takes along the failures that it has made up for.
func (j *Journal) removeOldest(t trees, now time.Time, max, part int64, stays func(key []byte, h head) bool) error {
	if j.log.bytes <= max {
		return nil
	}
	total, taken := j.log.bytes, maps.Clone(j.log.shares.bytes)
	var oldest [][]byte
	for key, h := range j.settled(t.log) {
		if total <= max {
			break
		}
		if taken[h.hook] > part && !stays(key, h) {
			total, taken[h.hook] = total-h.bytes, taken[h.hook]-h.bytes
			oldest = append(oldest, bytes.Clone(key))
		}
	}
	j.noteEvictions(t.log, oldest, now)
	madeUp, err := j.settleFailures(t, oldest)
	if err != nil {
		return err
	}
	return j.remove(t, append(oldest, madeUp...))
}

// remove removes deliveries from the log. The ledger keeps their ids and digests.
func (j *Journal) remove(t trees, keys [][]byte) error {
	for _, key := range keys {
		delete(j.owed, binary.BigEndian.Uint64(key))
		j.log.subtract(j.head(key, t.log.Get(key)))
		if err := t.log.Delete(key); err != nil {
			return err
		}
		if err := deleteRequest(t.requests, key); err != nil {
			return err
		}
	}
	return nil
}
