package bolt

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// recordLog is a log of records in one transaction. It keeps the totals of each owner and of
// all owners within their caps, and removes expired records. Mail is one such log, and the
// deliveries to webhooks are another.
//
// A record may have several owners. Each has a copy, which counts towards the totals with
// its full size. Every change goes through the methods of recordLog, so the totals are
// always exact.
type recordLog struct {
	store    *Store
	logState // valid after loadState, except for oldTTLMillis, which always is
	layout   layout
	records  tree
	owners   tree // totals of each owner, and the index if the log has one
	caps     logCaps
	ttl      time.Duration // the TTL for a record that has none of its own
	age      time.Duration // the store's age
	loaded   logState      // the state that the file has

	noneExpired bool // expire has found none, which holds for the rest of the transaction

	expiredCopies []expiredCopy // what the transaction has removed after its expiry, if Options.ListExpired is set

	shares    *shareLedger // set only for mail, in write transactions
	computers *computers   // set only for deliveries, by loadState
}

// logCaps are the largest totals that a log may reach.
type logCaps struct{ all, owner storage.Totals }

func openLog(tx *layered.Tx, l layout, ttl, age time.Duration, caps logCaps) recordLog {
	log := recordLog{layout: l, records: treeOf(tx, l.records), ttl: ttl, age: age, caps: caps}
	log.owners = log.records
	if l.indexed() {
		log.owners = treeOf(tx, l.index)
	}
	return log
}

func (l *recordLog) loadState(tx *layered.Tx) (err error) {
	if l.logState, err = readState(tx, l.layout.stateKey); err == nil && !l.layout.indexed() {
		l.computers, err = readComputers(tx)
	}
	l.loaded = l.logState
	return err
}

// saveState writes what has changed of the log's state. It is called once before a commit.
func (l *recordLog) saveState(tx *layered.Tx) error {
	if l.computers != nil && l.computers.changed {
		if err := l.computers.write(tx); err != nil {
			return err
		}
	}
	if l.logState == l.loaded {
		return nil
	}
	return l.logState.write(tx, l.layout.stateKey)
}

// addition is a record that is to be added.
type addition struct {
	owners        []owner
	persons       []owner          // the person that each owner belongs to; nil for mail that counts towards no share
	extras        map[owner]extra  // the copies of mail that are extra ones
	listed        []owner          // the owners in storage.Envelope.Listed
	computer      storage.Computer // a delivery's home computer
	received      time.Time
	ttl           time.Duration // zero means the TTL of the log
	from          share         // the source's share
	body          []byte
	checksum      uint32 // the body's checksum
	note          []byte // nil if there is none
	noteRoomBytes int    // bytes that are reserved for the note
	spareBytes    int64  // the value of storage.Envelope.SpareBytes

	shortened bool // the value of storage.Envelope.Shortened
}

// append adds a record at the end of the log and returns its sequence number.
func (l *recordLog) append(a addition) (sequence uint64, err error) {
	sequence = l.records.Sequence() + 1
	if sequence >= ids.Last {
		return 0, fmt.Errorf("all sequence numbers are used: %w", storage.ErrFull)
	}
	return sequence, l.add(sequenceKey(sequence), a)
}

var errExists = errors.New("a record with this id exists already")

// add adds a record with a copy for each owner. Its key may precede keys that are in the log
// already. If a cap would be exceeded, add adds no copy. It then returns storage.ErrFull, or
// errExpiredLeft if the removal of expired records can make space.
func (l *recordLog) add(key []byte, a addition) error {
	if l.records.Get(key) != nil {
		return errExists
	}
	r := record{
		receivedMillis: a.received.UnixMilli(),
		size:           uint32(len(a.body)),
		noteRoomBytes:  uint32(a.noteRoomBytes),
		copies:         uint32(len(a.owners)),
		checksum:       a.checksum,
		hasChecksum:    true,
		owner:          a.owners[0],
		computer:       a.computer,
		shared:         len(a.owners) > 1,
	}
	shares := l.sharesOf(a)
	if err := l.makeSpace(a, shares, r.countedBytes()+a.spareBytes); err != nil {
		return err
	}
	if err := l.setExpiry(key, &r, a.ttl); err != nil {
		return err
	}
	if err := l.put(key, r, a); err != nil {
		return err
	}
	for i, o := range a.owners {
		e := entry{size: uint32(r.countedBytes())}
		if shares != nil {
			e.share = shares[i]
		}
		if a.shortened {
			e.share |= isShortened
		}
		if err := l.addCopy(key, o, e); err != nil {
			return err
		}
	}
	return nil
}

// put writes a new record with its body and its note, and raises the sequence of the log if necessary.
func (l *recordLog) put(key []byte, r record, a addition) error {
	l.computers.count(r.computer, r.countedBytes(), 1)
	r.body = nil // a salvaged record still has its old body here
	r.bodyInBucket = r.shared || r.size > inlineBytes
	if !r.bodyInBucket {
		r.body = a.body
	} else if err := l.putBody(key, a.owners, a.body); err != nil {
		return err
	}
	r.hasHeadSum = true
	r.headSum = r.sum(key)
	if err := l.records.Put(key, r.encode()); err != nil {
		return err
	}
	if a.note != nil {
		if err := l.putNote(key, r, a.note); err != nil {
			return err
		}
	}
	if sequence := sequenceOf(key); sequence > l.records.Sequence() {
		return l.records.SetSequence(sequence)
	}
	return nil
}

// addCopy adds the owner's copy of a record to the index and the totals.
func (l *recordLog) addCopy(key []byte, o owner, e entry) error {
	if l.layout.indexed() {
		if err := l.owners.Put(entryKey(o, key), e.encode()); err != nil {
			return err
		}
		l.shares.count(o, e.share, int64(e.size), 1)
	}
	return l.count(o, int64(e.size), 1)
}

// removeCopy undoes addCopy; ok is false if the owner has no copy. The caller then calls subtractCopies.
func (l *recordLog) removeCopy(key []byte, o owner, r record) (e entry, ok bool, err error) {
	if l.layout.indexed() {
		if e, ok, err = l.entry(o, key); !ok {
			return e, false, err
		}
		if err := l.owners.Delete(entryKey(o, key)); err != nil {
			return e, false, err
		}
		l.shares.count(o, e.share, -r.countedBytes(), -1)
	}
	return e, true, l.count(o, -r.countedBytes(), -1)
}

// record returns the record with this key; ok is false if the log does not have it.
func (l *recordLog) record(key []byte) (r record, ok bool, err error) {
	v := l.records.Get(key)
	if v == nil {
		return record{}, false, nil
	}
	r, err = decodeRecord(v, l.oldTTLMillis)
	return r, err == nil, err
}

// entry returns the owner's entry for a record; ok is false if the owner has no copy.
func (l *recordLog) entry(o owner, key []byte) (e entry, ok bool, err error) {
	v := l.owners.Get(entryKey(o, key))
	if v == nil {
		return entry{}, false, nil
	}
	e, err = decodeEntry(v)
	return e, err == nil, err
}

// acknowledge removes the copies that owners have of a record, or all copies if owners
// is nil. It reports whether there was one and it was unexpired.
func (l *recordLog) acknowledge(key []byte, owners []owner) (bool, error) {
	r, ok, err := l.record(key)
	if !ok {
		return false, err
	}
	copies, err := l.remove(key, r, owners)
	return copies > 0 && !l.expired(key, r), err
}

// remove removes the copies that owners have of a record, or all copies if owners is
// nil, and the record with its last copy. It returns how many copies it removed.
func (l *recordLog) remove(key []byte, r record, owners []owner) (copies int, err error) {
	if owners == nil {
		if owners, err = l.ownersOf(key, r); err != nil {
			return 0, err
		}
	}
	for _, o := range owners {
		e, ok, err := l.removeCopy(key, o, r)
		if err != nil {
			return copies, err
		}
		if ok {
			l.listIfExpired(key, r, o, e)
			copies++
		}
	}
	return copies, l.subtractCopies(key, r, copies)
}

// subtractCopies lowers the number of copies in a record, or removes the record with its last copy.
func (l *recordLog) subtractCopies(key []byte, r record, copies int) error {
	if copies == 0 {
		return nil
	}
	if int(r.copies) > copies {
		r.copies -= uint32(copies)
		return l.records.Put(key, r.encode())
	}
	return l.removeRecord(key, r)
}

func (l *recordLog) removeRecord(key []byte, r record) error {
	l.computers.count(r.computer, -r.countedBytes(), -1)
	if r.bodyInBucket {
		if err := l.removeBody(key, r); err != nil {
			return fmt.Errorf("removing a body: %w", err)
		}
	}
	if r.noteRoomBytes > 0 {
		if err := l.putNote(key, r, nil); err != nil {
			return err
		}
	}
	if err := l.removeExpiry(key, r); err != nil {
		return err
	}
	return l.records.Delete(key)
}

// count adds to the totals of the owner and of all owners.
func (l *recordLog) count(o owner, size, copies int64) error {
	t, err := l.ownerTotals(o)
	if err != nil {
		return err
	}
	l.shares.countMailbox(t.Messages, t.Messages+copies)
	t = plus(t, size, copies)
	l.totals = plus(l.totals, size, copies)
	if t.Messages == 0 {
		return l.owners.Delete(l.layout.ownerTotalsKey(o))
	}
	return l.owners.Put(l.layout.ownerTotalsKey(o), encodeTotals(t))
}

func plus(t storage.Totals, size, copies int64) storage.Totals {
	return storage.Totals{Bytes: t.Bytes + size, Messages: t.Messages + copies}
}

func (l *recordLog) ownerTotals(o owner) (storage.Totals, error) {
	return decodeTotals(l.owners.Get(l.layout.ownerTotalsKey(o)))
}
