package bolt

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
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
	store           *Store
	format.LogState // valid after loadState, except for oldTTLMillis, which always is
	layout          format.Layout
	records         tree
	owners          tree // totals of each owner, and the index if the log has one
	caps            logCaps
	ttl             time.Duration   // the TTL for a record that has none of its own
	age             time.Duration   // the store's age
	loaded          format.LogState // the state that the file has

	keepsExpired bool // the removal of expired records needs a damaged page
	noneExpired  bool // expire has found none, which holds for the rest of the transaction

	expiredCopies []expiredCopy // what the transaction has removed after its expiry, if Options.ListExpired is set

	shares    *shareLedger      // set only for mail, in write transactions
	computers *format.Computers // set only for deliveries, by loadState
}

// logCaps are the largest totals that a log may reach.
type logCaps struct{ all, owner storage.Totals }

func openLog(tx *layered.Tx, l format.Layout, ttl, age time.Duration, caps logCaps) recordLog {
	log := recordLog{layout: l, records: format.TreeOf(tx, l.Records), ttl: ttl, age: age, caps: caps}
	log.owners = log.records
	if l.Indexed() {
		log.owners = format.TreeOf(tx, l.Index)
	}
	return log
}

func (l *recordLog) loadState(tx *layered.Tx) (err error) {
	if l.LogState, err = format.ReadState(tx, l.layout.StateKey); err == nil && !l.layout.Indexed() {
		l.computers, err = format.ReadComputers(tx)
	}
	l.loaded = l.LogState
	return err
}

// saveState writes what has changed of the log's state. It is called once before a commit.
func (l *recordLog) saveState(tx *layered.Tx) error {
	if l.computers != nil && l.computers.Changed {
		if err := l.computers.Write(tx); err != nil {
			return err
		}
	}
	if l.LogState == l.loaded {
		return nil
	}
	return l.LogState.Write(tx, l.layout.StateKey)
}

// addition is a record that is to be added.
type addition struct {
	owners        []format.Owner
	persons       []format.Owner         // the person that each owner belongs to; nil for mail that counts towards no share
	extras        map[format.Owner]extra // the copies of mail that are extra ones
	listed        []format.Owner         // the owners in storage.Envelope.Listed
	computer      storage.Computer       // a delivery's home computer
	received      time.Time
	ttl           time.Duration // zero means the TTL of the log
	from          format.Share  // the source's share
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
	return sequence, l.add(format.SequenceKey(sequence), a)
}

var errExists = errors.New("a record with this id exists already")

// add adds a record with a copy for each owner. Its key may precede keys that are in the log
// already. If a cap would be exceeded, add adds no copy. It then returns storage.ErrFull, or
// errExpiredLeft if the removal of expired records can make space.
func (l *recordLog) add(key []byte, a addition) error {
	if l.records.Get(key) != nil {
		return errExists
	}
	r := format.Record{
		ReceivedMillis: a.received.UnixMilli(),
		Size:           uint32(len(a.body)),
		NoteRoomBytes:  uint32(a.noteRoomBytes),
		Copies:         uint32(len(a.owners)),
		Checksum:       a.checksum,
		HasChecksum:    true,
		Owner:          a.owners[0],
		Computer:       a.computer,
		Shared:         len(a.owners) > 1,
	}
	shares := l.sharesOf(a)
	if err := l.makeSpace(a, shares, r.CountedBytes()+a.spareBytes); err != nil {
		return err
	}
	if err := l.setExpiry(key, &r, a.ttl); err != nil {
		return err
	}
	if err := l.put(key, r, a); err != nil {
		return err
	}
	for i, o := range a.owners {
		e := format.Entry{Size: uint32(r.CountedBytes())}
		if shares != nil {
			e.Share = shares[i]
		}
		if a.shortened {
			e.Share |= format.IsShortened
		}
		if err := l.addCopy(key, o, e); err != nil {
			return err
		}
	}
	return nil
}

// put writes a new record with its body and its note, and raises the sequence of the log if necessary.
func (l *recordLog) put(key []byte, r format.Record, a addition) error {
	l.computers.Count(r.Computer, r.CountedBytes(), 1)
	r.Body = nil // a salvaged record still has its old body here
	r.BodyInBucket = r.Shared || r.Size > format.InlineBytes
	if !r.BodyInBucket {
		r.Body = a.body
	} else if err := l.putBody(key, a.owners, a.body); err != nil {
		return err
	}
	r.HasHeadSum = true
	r.HeadSum = r.Sum(key)
	if err := l.records.Put(key, r.Encode()); err != nil {
		return err
	}
	if a.note != nil {
		if err := l.putNote(key, r, a.note); err != nil {
			return err
		}
	}
	if sequence := format.SequenceOf(key); sequence > l.records.Sequence() {
		return l.records.SetSequence(sequence)
	}
	return nil
}

// addCopy adds the owner's copy of a record to the index and the totals.
func (l *recordLog) addCopy(key []byte, o format.Owner, e format.Entry) error {
	if l.layout.Indexed() {
		if err := l.owners.Put(format.EntryKey(o, key), e.Encode()); err != nil {
			return err
		}
		l.shares.count(o, e.Share, int64(e.Size), 1)
	}
	return l.count(o, int64(e.Size), 1)
}

// removeCopy undoes addCopy; ok is false if the owner has no copy. The caller then calls subtractCopies.
func (l *recordLog) removeCopy(key []byte, o format.Owner, r format.Record) (e format.Entry, ok bool, err error) {
	if l.layout.Indexed() {
		if e, ok, err = l.entry(o, key); !ok {
			return e, false, err
		}
		if err := l.owners.Delete(format.EntryKey(o, key)); err != nil {
			return e, false, err
		}
		l.shares.count(o, e.Share, -r.CountedBytes(), -1)
	}
	return e, true, l.count(o, -r.CountedBytes(), -1)
}

// record returns the record with this key; ok is false if the log does not have it.
func (l *recordLog) record(key []byte) (r format.Record, ok bool, err error) {
	v := l.records.Get(key)
	if v == nil {
		return format.Record{}, false, nil
	}
	r, err = format.DecodeRecord(v, l.OldTTLMillis)
	return r, err == nil, err
}

// entry returns the owner's entry for a record; ok is false if the owner has no copy.
func (l *recordLog) entry(o format.Owner, key []byte) (e format.Entry, ok bool, err error) {
	v := l.owners.Get(format.EntryKey(o, key))
	if v == nil {
		return format.Entry{}, false, nil
	}
	e, err = format.DecodeEntry(v)
	return e, err == nil, err
}

// acknowledge removes the copies that owners have of a record, or all copies if owners
// is nil. It reports whether there was one and it was unexpired.
func (l *recordLog) acknowledge(key []byte, owners []format.Owner) (bool, error) {
	r, ok, err := l.record(key)
	if !ok {
		return false, err
	}
	copies, err := l.remove(key, r, owners)
	return copies > 0 && !l.expired(key, r), err
}

// remove removes the copies that owners have of a record, or all copies if owners is
// nil, and the record with its last copy. It returns how many copies it removed.
func (l *recordLog) remove(key []byte, r format.Record, owners []format.Owner) (copies int, err error) {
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
func (l *recordLog) subtractCopies(key []byte, r format.Record, copies int) error {
	if copies == 0 {
		return nil
	}
	if int(r.Copies) > copies {
		r.Copies -= uint32(copies)
		return l.records.Put(key, r.Encode())
	}
	return l.removeRecord(key, r)
}

func (l *recordLog) removeRecord(key []byte, r format.Record) error {
	l.computers.Count(r.Computer, -r.CountedBytes(), -1)
	if r.BodyInBucket {
		if err := l.removeBody(key, r); err != nil {
			return fmt.Errorf("removing a body: %w", err)
		}
	}
	if r.NoteRoomBytes > 0 {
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
func (l *recordLog) count(o format.Owner, size, copies int64) error {
	t, err := l.ownerTotals(o)
	if err != nil {
		return err
	}
	l.shares.countMailbox(t.Messages, t.Messages+copies)
	t = format.Plus(t, size, copies)
	l.Totals = format.Plus(l.Totals, size, copies)
	if t.Messages == 0 {
		return l.owners.Delete(l.layout.OwnerTotalsKey(o))
	}
	return l.owners.Put(l.layout.OwnerTotalsKey(o), format.EncodeTotals(t))
}

func (l *recordLog) ownerTotals(o format.Owner) (storage.Totals, error) {
	return format.DecodeTotals(l.owners.Get(l.layout.OwnerTotalsKey(o)))
}
