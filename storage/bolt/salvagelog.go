package bolt

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/ids"
)

// salvagedLog is a log of a damaged store.
type salvagedLog struct {
	*salvager
	layout   layout
	keyBytes int
	records  pages.Tree
	index    pages.Tree // missing for deliveries
	notes    pages.Tree
	oldTTL   int64
	gaps     []gap // parts of records that cannot be read
}

// gap is the keys from from up to, but without, to. Nil means that there is no limit.
type gap struct{ from, to []byte }

func (g gap) has(key []byte) bool {
	return bytes.Compare(key, g.from) >= 0 && (g.to == nil || bytes.Compare(key, g.to) < 0)
}

func (s *salvager) mailLog(head pages.Tree, o Options) *salvagedLog {
	notes, _ := s.open(kindOf(noteBucket))
	return &salvagedLog{
		salvager: s, layout: mailLayout, keyBytes: 8,
		index: s.bucket(s.root, mailIndexBucket), notes: notes,
		oldTTL: s.oldTTL(head, totalsKey, o.MessageTTL),
	}
}

func (s *salvager) hookLog(head pages.Tree, o Options) *salvagedLog {
	return &salvagedLog{
		salvager: s, layout: hookLayout, keyBytes: len(ids.Delivery{}),
		oldTTL: s.oldTTL(head, hookTotalsKey, o.HookTTL),
	}
}

// oldTTL returns when records without an expiry expire: see logState.
func (s *salvager) oldTTL(head pages.Tree, key []byte, ttl time.Duration) int64 {
	if state, err := decodeState(s.value(head, key)); err == nil && state.oldTTL > 0 {
		return state.oldTTL
	}
	return ttl.Milliseconds()
}

// copy copies all records that can be found, and reports the others.
func (l *salvagedLog) copy() error {
	err := l.copyTree(kindOf(l.layout.records))
	if err == nil && len(l.gaps) > 0 {
		err = l.copyStray()
	}
	if err == nil {
		err = l.flush()
	}
	if err == nil && l.layout.indexed() {
		err = cmp.Or(l.reportMissing(), l.walk(kindOf(noteBucket), l.notes, l.reportNote))
	}
	return err
}

// copyTree copies the records to which branches lead, and notes the gaps.
func (l *salvagedLog) copyTree(k kind) error {
	var lost bool
	if l.records, lost = l.open(k); lost {
		l.gaps = []gap{{}}
	}
	if l.records.Missing() {
		return nil
	}
	return l.file.Walk(l.ctx, l.records, pages.Visitor{
		Element: func(e pages.Element) error {
			switch {
			case e.Bucket != nil && len(e.Key) == l.keyBytes+1, len(e.Key) > l.keyBytes && e.Key[0] >= expiryMark:
				return nil // a body, an expiry or totals
			case e.Bucket != nil || len(e.Key) != l.keyBytes:
				return l.damaged(e.Key, errDamaged)
			}
			return l.record(e, l.bucket(l.records, bodyKey(e.Key)))
		},
		Damaged: func(from, to []byte, err error) error {
			l.lost(fmt.Sprintf("a part of the %s: %v", k.name, err))
			l.gaps = append(l.gaps, gap{bytes.Clone(from), bytes.Clone(to)})
			return nil
		},
	})
}

// copyStray copies records of the gaps from leaves to which no branch leads any more.
func (l *salvagedLog) copyStray() error {
	inGap := func(key []byte) bool { return slices.ContainsFunc(l.gaps, func(g gap) bool { return g.has(key) }) }
	bodies := map[string]pages.Tree{} // a body may be on the leaf behind its record
	err := l.file.Scan(l.ctx, func(_ pages.ID, all []pages.Element) error {
		for _, e := range all {
			if e.Bucket != nil && len(e.Key) == l.keyBytes+1 && inGap(e.Key) {
				bodies[string(e.Key)] = *e.Bucket
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.file.Scan(l.ctx, func(_ pages.ID, all []pages.Element) error {
		for _, e := range all {
			if e.Bucket != nil || len(e.Key) != l.keyBytes || !inGap(e.Key) {
				continue
			}
			if err := l.record(e, bodies[string(bodyKey(e.Key))]); err != nil {
				return err
			}
		}
		return nil
	})
}

// record copies a record if it is whole and has a copy.
func (l *salvagedLog) record(e pages.Element, apart pages.Tree) error {
	r, err := decodeRecord(e.Value, l.oldTTL)
	if err != nil {
		return l.damaged(e.Key, err)
	}
	body, err := l.body(r, apart)
	if err != nil {
		return l.damaged(e.Key, err)
	}
	copies := l.copies(e.Key, r, apart)
	if len(copies) == 0 {
		return nil // an old version of a page has it, and it was removed since
	}
	damagedHead := r.checkHead(e.Key) != nil
	if damagedHead {
		l.lost(fmt.Sprintf("the times or the recipient of record %x of the %s: it is copied with a new lifetime", e.Key, kindOf(l.layout.records).name))
	}
	note := l.note(e.Key, r)
	r.checked, r.checksum = true, checksum(body)
	return l.add(len(body)+len(note), func(t *txn) error {
		log := &t.mail
		if !l.layout.indexed() {
			log = &t.hooks
		}
		if damagedHead {
			r.expires, r.indexed = (log.age + log.ttl).Milliseconds(), true
		}
		return log.restore(e.Key, r, copies, body, note)
	})
}

// note returns the note of a record, or nil. It reports one that does not fit the record, and reportNote the others.
func (l *salvagedLog) note(key []byte, r record) []byte {
	b := l.value(l.notes, key)
	note, ok := decodeNote(key, b, r)
	if !ok && checkNote(key, b) == nil {
		l.lost(kindOf(noteBucket).entryName(key) + ", so its message is not sent on")
	}
	return note
}

// reportNote reports a note that is damaged.
func (l *salvagedLog) reportNote(e pages.Element) error {
	if err := checkNote(e.Key, e.Value); err != nil {
		l.lost(kindOf(noteBucket).entryName(e.Key) + ", so its message is not sent on")
	}
	return nil
}

// damaged reports a record that cannot be copied, unless reportMissing will do that.
func (l *salvagedLog) damaged(key []byte, err error) error {
	if !l.layout.indexed() {
		l.lost(fmt.Sprintf("delivery %x: %v", key, err))
	}
	return nil
}

// body returns the body of a record if it is what was deposited.
func (l *salvagedLog) body(r record, apart pages.Tree) ([]byte, error) {
	if !r.apart {
		return r.body, checkBody(r, r.body)
	}
	size := int(r.size)
	last := max(size-1, 0) / pieceBytes
	if len(l.value(apart, pieceKey(last))) != size-last*pieceBytes { // before allocating a damaged size
		return nil, errNoBody
	}
	body := make([]byte, 0, size)
	for n := range last + 1 {
		body = append(body, l.value(apart, pieceKey(n))...)
	}
	if len(body) != size {
		return nil, errBody
	}
	return body, checkBody(r, body)
}

// salvagedCopy is a copy that an owner has not removed.
type salvagedCopy struct {
	owner owner
	share share
}

// copies returns the copies of a record. If the index cannot be read, an owner may have removed its copy. The
// copy then comes back, because otherwise one that was not removed could be lost.
func (l *salvagedLog) copies(key []byte, r record, apart pages.Tree) (sure []salvagedCopy) {
	owners := []owner{r.owner}
	if r.shared {
		owners = nil
		for o := range slices.Chunk(l.value(apart, sharersKey), len(owner{})) {
			if len(o) == len(owner{}) {
				owners = append(owners, owner(o))
			}
		}
	}
	var unsure []salvagedCopy
	for _, o := range owners {
		e, ok, _, err := l.file.Find(l.index, entryKey(o, key))
		found, errEntry := decodeEntry(e.Value)
		switch {
		case !l.layout.indexed():
			sure = append(sure, salvagedCopy{owner: o})
		case err != nil || ok && errEntry != nil:
			unsure = append(unsure, salvagedCopy{o, toNewOwner})
		case ok:
			sure = append(sure, salvagedCopy{o, found.share})
		}
	}
	if len(sure) < int(r.copies) {
		sure = append(sure, unsure...)
	}
	return sure
}

// reportMissing reports the messages that the old index has and the new store lacks.
func (l *salvagedLog) reportMissing() error {
	return l.file.Walk(l.ctx, l.index, pages.Visitor{
		Element: func(e pages.Element) error {
			if len(e.Key) != len(owner{})+l.keyBytes {
				l.lost("an entry in the index of the mail, and perhaps its message")
				return nil
			}
			if _, isTotals := l.layout.totalsOwner(e.Key); isTotals {
				return nil
			}
			o, key := owner(e.Key), e.Key[len(owner{}):]
			return l.to.view(func(tx *bbolt.Tx) error {
				if tx.Bucket(l.layout.index).Get(e.Key) == nil {
					l.lost("message " + l.to.names.ID(o, sequenceOf(key)))
				}
				return nil
			})
		},
		Damaged: func(_, _ []byte, err error) error {
			l.lost(fmt.Sprintf("a part of the index of the mail, so removed messages may come back: %v", err))
			return nil
		},
	})
}

// restore adds a record of another file, with the copies that are left there. It ignores one that it has.
func (l *recordLog) restore(key []byte, r record, copies []salvagedCopy, body, note []byte) error {
	if l.records.Get(key) != nil {
		return nil
	}
	a := addition{body: body, note: note}
	for _, c := range copies {
		a.owners = append(a.owners, c.owner)
	}
	r.copies, r.shared, r.owner = uint32(len(copies)), len(copies) > 1, copies[0].owner
	if r.indexed = r.indexed || r.expires < l.newest || sequenceOf(key) <= l.records.Sequence(); !r.indexed {
		l.newest = r.expires
	} else if err := l.records.Put(expiryKey(r.expires, key), nil); err != nil {
		return err
	}
	if err := l.put(key, r, a); err != nil {
		return err
	}
	for _, c := range copies {
		if err := l.addCopy(key, c.owner, entry{uint32(r.counted()), c.share}); err != nil {
			return err
		}
	}
	return nil
}
