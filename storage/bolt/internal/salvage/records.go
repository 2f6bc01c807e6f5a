package salvage

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// salvagedLog is a log of a damaged store.
type salvagedLog struct {
	*Salvager
	layout       format.Layout
	keyBytes     int
	records      pages.Tree
	index        pages.Tree // missing for deliveries
	notes        pages.Tree
	oldTTLMillis int64
	gaps         []gap    // parts of records that cannot be read
	unlisted     [][]byte // keys of mail that has more copies than the index shows

	incomplete bool // records does not have what the head counts, so other leaves may have the rest
	mixed      bool // the index disagrees with the head too, so it is unknown what was removed
}

// gap is the keys from from up to, but without, to. Nil means that there is no limit.
type gap struct{ from, to []byte }

func (g gap) has(key []byte) bool {
	return bytes.Compare(key, g.from) >= 0 && (g.to == nil || bytes.Compare(key, g.to) < 0)
}

func (l *salvagedLog) inGap(key []byte) bool {
	return slices.ContainsFunc(l.gaps, func(g gap) bool { return g.has(key) })
}

func (s *Salvager) mailLog() *salvagedLog {
	notes, _ := s.open(format.KindOf(format.NoteBucket))
	records, index := s.countMail(s.root)
	counted := s.totals(s.head, format.TotalsKey)
	if s.headDamaged || s.lostChanges {
		counted = index
	}
	counted.whole = counted.whole && !s.lacksCommit
	return &salvagedLog{
		Salvager: s, layout: format.MailLayout, keyBytes: 8,
		incomplete: !records.is(counted), mixed: !records.is(counted) && !index.is(counted),
		index: s.bucket(s.root, format.MailIndexBucket), notes: notes,
		oldTTLMillis: s.readOldTTLMillis(format.TotalsKey, s.opts.MessageTTL),
	}
}

func (s *Salvager) hookLog() *salvagedLog {
	return &salvagedLog{
		Salvager: s, layout: format.HookLayout, keyBytes: len(ids.Delivery{}),
		incomplete:   s.lacksCommit || !s.hasAllDeliveries(s.root, s.head),
		oldTTLMillis: s.readOldTTLMillis(format.HookTotalsKey, s.opts.HookTTL),
	}
}

// readOldTTLMillis returns when records without an expiry expire: see format.LogState.
func (s *Salvager) readOldTTLMillis(key []byte, ttl time.Duration) int64 {
	if state, err := format.DecodeState(s.value(s.head, key)); err == nil && state.OldTTLMillis > 0 {
		return state.OldTTLMillis
	}
	return ttl.Milliseconds()
}

// copy copies all records that can be found, and reports the others.
func (l *salvagedLog) copy() error {
	if l.mixed {
		l.lost("the list of the messages that wait: all that the file has are copied, so removed ones may come back, and others may be missing")
	}
	err := l.copyTree(format.KindOf(l.layout.Records))
	if err == nil {
		err = l.to.Flush()
	}
	if err == nil {
		err = l.copyUnreachable()
	}
	if err == nil {
		err = l.to.Flush()
	}
	if err == nil && l.layout.Indexed() {
		err = cmp.Or(l.compareIndex(), l.walk(format.KindOf(format.NoteBucket), l.notes, l.reportNote))
	}
	return err
}

// copyTree copies the records to which branches lead, and notes the gaps.
func (l *salvagedLog) copyTree(k format.Kind) error {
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
			case e.Bucket != nil && len(e.Key) == l.keyBytes+1, len(e.Key) > l.keyBytes && e.Key[0] >= format.ExpiryMark:
				return nil // a body, an expiry or totals
			case e.Bucket != nil || len(e.Key) != l.keyBytes:
				return l.damaged(e.Key, storage.ErrDamaged)
			}
			return l.liveRecord(e)
		},
		Damaged: func(from, to []byte, err error) error {
			l.lost(fmt.Sprintf("a part of the %s: %v", k.Name, err))
			l.gaps = append(l.gaps, gap{bytes.Clone(from), bytes.Clone(to)})
			return nil
		},
	})
}

// isLater reports whether a key was given out after the state that is copied.
func (l *salvagedLog) isLater(key []byte) bool {
	return !l.records.Missing() && format.SequenceOf(key) > l.records.Sequence
}

// mayBeUnreachable reports whether a record with this key may be waiting, although no branch leads to it.
func (l *salvagedLog) mayBeUnreachable(key []byte) bool {
	return l.incomplete || l.isLater(key) || l.inGap(key)
}

// copyUnreachable copies the records that the tree lacks from any other leaves, and from the redo logs.
func (l *salvagedLog) copyUnreachable() error {
	bodies := map[string]pages.Tree{} // a body may be on the leaf behind its record
	err := l.scanUnreachable(func(e pages.Element) error {
		if e.Bucket != nil && len(e.Key) == l.keyBytes+1 {
			bodies[string(e.Key)] = *e.Bucket
		}
		return nil
	})
	if err != nil {
		return err
	}
	tried := map[string]bool{} // old versions of a leaf repeat its records
	for _, key := range l.unlisted {
		tried[string(key)] = true
	}
	return l.scanUnreachable(func(e pages.Element) (err error) {
		if e.Bucket == nil && len(e.Key) == l.keyBytes && !tried[string(e.Key)] && !l.to.Has(l.layout.Records, e.Key) {
			tried[string(e.Key)], err = l.unreachableRecord(e, bodies[string(format.BodyKey(e.Key))])
		}
		return err
	})
}

// scanUnreachable calls element for each key that may be a record or a body to which no branch leads. The logs come last,
// because their bodies need no page.
func (l *salvagedLog) scanUnreachable(element func(pages.Element) error) error {
	each := func(e pages.Element) error {
		if len(e.Key) < l.keyBytes || !l.mayBeUnreachable(e.Key) {
			return nil
		}
		return element(e)
	}
	err := l.unread().Scan(l.ctx, func(_ pages.ID, all []pages.Element) error {
		for _, e := range all {
			if err := each(e); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.scanLogs(l.layout.Records, each)
}

// salvagedRecord is a record whose body is whole.
type salvagedRecord struct {
	format.Record
	key           []byte
	content       []byte     // the body
	bucket        pages.Tree // the body's bucket, if it has one
	flagCorrected bool       // its format.FlagShared was wrong
}

// read returns a record if its body is whole.
func (l *salvagedLog) read(e pages.Element, apart pages.Tree) (r salvagedRecord, err error) {
	r.key, r.bucket = e.Key, apart
	if r.Record, err = format.DecodeRecord(e.Value, l.oldTTLMillis); err != nil || r.CheckHead(e.Key) != nil {
		if other, ok := l.withOtherSharing(e); ok {
			r.Record, r.flagCorrected, err = other, true, nil
		}
	}
	if err == nil {
		r.content, err = l.body(r.Record, apart)
	}
	return r, err
}

// withOtherSharing decodes a record with the opposite format.FlagShared, which says where the owners are; ok is true if that
// makes its head whole.
func (l *salvagedLog) withOtherSharing(e pages.Element) (r format.Record, ok bool) {
	if len(e.Value) == 0 {
		return r, false
	}
	value := bytes.Clone(e.Value)
	value[0] ^= format.FlagShared
	r, err := format.DecodeRecord(value, l.oldTTLMillis)
	return r, err == nil && (r.BodyInBucket || r.HasHeadSum) && r.CheckHead(e.Key) == nil
}

// liveRecord copies a record of the tree. Nobody has removed it, so it has copies even if the index lacks them.
func (l *salvagedLog) liveRecord(e pages.Element) error {
	r, err := l.read(e, l.bucket(l.records, format.BodyKey(e.Key)))
	if err != nil {
		return l.damaged(e.Key, err)
	}
	copies := l.copies(e.Key, r.Record, r.bucket)
	switch {
	case l.layout.Indexed() && int64(len(copies)) < max(int64(r.Copies), 1):
		l.unlisted = append(l.unlisted, bytes.Clone(e.Key))
		return nil
	case len(copies) == 0:
		return l.damaged(e.Key, fmt.Errorf("a record without its hook: %w", storage.ErrDamaged))
	}
	return l.keep(r, copies)
}

// unreachableRecord copies a record of a leaf to which no branch leads, if it is whole and has a copy. It reports whether the
// record is dealt with, so that its other versions do not matter.
func (l *salvagedLog) unreachableRecord(e pages.Element, apart pages.Tree) (done bool, err error) {
	r, err := l.read(e, apart)
	switch proven := err == nil && r.HasChecksum && !r.flagCorrected && r.CheckHead(e.Key) == nil; {
	case !proven && !l.inGap(e.Key): // it may be the value of another bucket
		return false, nil
	case err != nil:
		return false, l.damaged(e.Key, err)
	}
	copies := l.copies(e.Key, r.Record, apart)
	if len(copies) == 0 {
		return true, nil // an old version of a page has it, and it was removed since
	}
	if r.NoteRoomBytes > 0 && (l.mixed || l.isLater(e.Key)) && l.value(l.notes, e.Key) == nil {
		l.lost(format.KindOf(format.NoteBucket).EntryName(e.Key) + ", so its message is not sent on")
	}
	return true, l.keep(r, copies)
}

// keep adds a record to the new store.
func (l *salvagedLog) keep(r salvagedRecord, copies []Copy) error {
	damagedHead := r.flagCorrected || r.CheckHead(r.key) != nil
	if damagedHead {
		l.lost(fmt.Sprintf("the times or the recipient of record %x of the %s: it is copied with a new lifetime", r.key, format.KindOf(l.layout.Records).Name))
	}
	note := l.note(r.key, r.Record)
	r.HasChecksum, r.Checksum = true, format.Checksum(r.content)
	return l.to.AddRecord(l.layout, Found{Key: r.key, Record: r.Record, Body: r.content, Note: note, Copies: copies, NewLifetime: damagedHead})
}

// note returns the note of a record, or nil. It reports one that does not fit the record, and reportNote the others.
func (l *salvagedLog) note(key []byte, r format.Record) []byte {
	b := l.value(l.notes, key)
	note, ok := format.DecodeNote(key, b, r)
	if !ok && format.CheckNote(key, b) == nil {
		l.lost(format.KindOf(format.NoteBucket).EntryName(key) + ", so its message is not sent on")
	}
	return note
}

// reportNote reports a note that is damaged.
func (l *salvagedLog) reportNote(e pages.Element) error {
	if err := format.CheckNote(e.Key, e.Value); err != nil {
		l.lost(format.KindOf(format.NoteBucket).EntryName(e.Key) + ", so its message is not sent on")
	}
	return nil
}

// damaged reports a record that cannot be copied, unless compareIndex will do that.
func (l *salvagedLog) damaged(key []byte, err error) error {
	if !l.layout.Indexed() {
		l.lost(fmt.Sprintf("delivery %x: %v", key, err))
	}
	return nil
}

// body returns the body of a record if it is what was deposited.
func (l *salvagedLog) body(r format.Record, apart pages.Tree) ([]byte, error) {
	if !r.BodyInBucket {
		return r.Body, format.CheckBody(r, r.Body)
	}
	size := int(r.Size)
	last := max(size-1, 0) / format.PieceBytes
	if len(l.value(apart, format.PieceKey(last))) != size-last*format.PieceBytes { // the size may be damaged, so check it before allocating
		return nil, format.ErrNoBody
	}
	body := make([]byte, 0, size)
	for n := range last + 1 {
		body = append(body, l.value(apart, format.PieceKey(n))...)
	}
	if len(body) != size {
		return nil, format.ErrBody
	}
	return body, format.CheckBody(r, body)
}

// copies returns the copies of a record. If the index cannot tell, an owner may have removed its copy. The
// copy then comes back, because otherwise one that was not removed could be lost.
func (l *salvagedLog) copies(key []byte, r format.Record, apart pages.Tree) (sure []Copy) {
	var unsure []Copy
	unknown := (l.mixed || l.isLater(key)) && r.HasChecksum && r.CheckHead(key) == nil // the index cannot know this record
	for _, o := range l.ownersOf(r, apart) {
		e, ok, _, err := l.file.Find(l.index, format.EntryKey(o, key))
		found, errEntry := format.DecodeEntry(e.Value)
		switch {
		case !l.layout.Indexed():
			sure = append(sure, Copy{Owner: o})
		case err != nil || ok && errEntry != nil || !ok && unknown:
			unsure = append(unsure, Copy{o, format.ToNewOwner})
		case ok:
			sure = append(sure, Copy{o, found.Share})
		}
	}
	if len(sure) < int(r.Copies) {
		sure = append(sure, unsure...)
	}
	return sure
}

// ownersOf returns the owners that a record names.
func (l *salvagedLog) ownersOf(r format.Record, apart pages.Tree) (owners []format.Owner) {
	if !r.Shared {
		return []format.Owner{r.Owner}
	}
	for o := range slices.Chunk(l.value(apart, format.SharersKey), len(format.Owner{})) {
		if len(o) == len(format.Owner{}) {
			owners = append(owners, format.Owner(o))
		}
	}
	return owners
}
