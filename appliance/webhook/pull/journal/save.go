package journal

import (
	"bytes"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookage"
)

// Save writes entries into the log and into the ledger, in one transaction. It adds new
// ones, and gives them a Number. Once it returns nil, the changes survive a crash.
// After an error, the journal is as it was.
//
// If the log would become too large, Save removes settled deliveries, and owed failures last. The ledger
// counts an entry's age from now, or from the time at which the relay claims to have received a
// delivery, whichever is later.
func (j *Journal) Save(now time.Time, entries ...*Entry) error {
	return j.SaveOverlapping(now, nil, entries...)
}

// SaveOverlapping is like Save, and calls start between its write and its sync, so that other work can overlap the sync. By
// then, readers see the changes, and they survive a kill. A save that commits leaves out start.
// start may only read the journal's entries.
func (j *Journal) SaveOverlapping(now time.Time, start func(), entries ...*Entry) error {
	return j.saveAll(now, entries, durability{sync: true, beforeSync: start})
}

// SaveUnsynced is like Save, but leaves out the sync unless a delivery is new or has failed. The changes then survive the end of
// the process, and a power cut only after the next Save, which needs no entries.
func (j *Journal) SaveUnsynced(now time.Time, entries ...*Entry) error {
	if slices.ContainsFunc(entries, func(e *Entry) bool { return e.Number == 0 || e.Failed() }) {
		return j.Save(now, entries...)
	}
	return j.saveAll(now, entries, durability{})
}

func (j *Journal) saveAll(now time.Time, entries []*Entry, d durability) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	numbers := make([]uint64, len(entries))
	err := j.change(d, func(t trees) error {
		last := t.lastNumber()
		for i, e := range entries {
			numbers[i] = e.Number
			if e.Number == 0 {
				last++
				numbers[i] = last
				putRequest(t.requests, last, e.Sealed)
			}
			if err := j.save(t, numbers[i], e, now); err != nil {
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

// save writes one entry under its number.
func (j *Journal) save(t trees, number uint64, e *Entry, now time.Time) error {
	key := numberKey(number)
	h := headOf(e, e.sizeInLog(t.requests, key))
	var before Entry
	if old := t.log.get(key); old != nil {
		j.log.subtract(parseHead(old))
		if e.Event != [32]byte{} && (e.Failed() || e.has(Skipped) || e.has(Dropped)) { // only these can clear a mark
			before, _ = j.unpack(key, old) // e was read from it
		}
	} else if e.Number != 0 {
		return nil // it was removed from the log meanwhile
	}
	j.log.add(h)
	j.noteOwed(number, e)
	record, err := j.pack(e, key, h)
	if err != nil {
		return err
	}
	t.log.set(key, record)
	j.ledger.record(t.ledger, e, &before, now)
	return nil
}

// numberKey returns the key of a delivery in the log.
func numberKey(number uint64) []byte { return binary.BigEndian.AppendUint64(nil, number) }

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
// may have jumped ahead. Expire also commits the redo log, so that the file of a quiet journal becomes complete.
func (j *Journal) Expire(now time.Time) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	var old, entries [][]byte
	err := j.view(func(t trees) error {
		isNeeded := j.needed(t.log)
		for key, h := range j.settled(t.log) {
			if now.Sub(h.arrived) < j.limits.LogAge || h.otherKey {
				continue
			}
			if isKept := j.limits.KeepOwed && h.failed && j.isOwed(t.log, key); !isKept && !isNeeded(key) {
				old = append(old, bytes.Clone(key))
			}
		}
		entries = expired(t.ledger, now, max(j.MaxAge()-hookage.Default, 0))
		return nil
	})
	isIdle := len(old)+len(entries) == 0 && j.overlay.Load() == nil
	if err != nil || isIdle {
		return err
	}
	return j.change(committed, func(t trees) error {
		j.ledger.forget(t.ledger, entries, now)
		_, err := j.settleFailures(t, old)
		j.remove(t, old)
		return err
	})
}

// expired returns the keys of the ledger that are expired at now. Entries last longer than their expiry says,
// except for the entries of unverified deliveries.
func expired(ledger tree, now time.Time, longer time.Duration) (keys [][]byte) {
	for key, value := range ledger.walk(forwards, nil) {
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
func (j *Journal) settled(log tree) iter.Seq2[[]byte, head] {
	return func(yield func([]byte, head) bool) {
		for key, record := range log.walk(forwards, nil) {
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
	share, isNeeded := max/int64(len(j.log.shares)), j.needed(t.log)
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
	total, taken := j.log.bytes, maps.Clone(j.log.shares)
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
	j.remove(t, append(oldest, madeUp...))
	return err
}

// remove removes deliveries from the log. The ledger keeps their ids and digests.
func (j *Journal) remove(t trees, keys [][]byte) {
	for _, key := range keys {
		delete(j.owed, binary.BigEndian.Uint64(key))
		j.log.subtract(j.head(key, t.log.get(key)))
		t.log.set(key, nil)
		deleteRequest(t.requests, key)
	}
}
