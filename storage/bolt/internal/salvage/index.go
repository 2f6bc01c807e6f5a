package salvage

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// Both a record and the index name the owners of a message. If they disagree, one of them is damaged, and the other may help.

// indexKey is the key of an entry in the index of the mail.
type indexKey struct {
	owner    format.Owner
	sequence uint64
}

// compareIndex copies the unlisted mail, and reports the messages that the old index has and the new store lacks.
func (l *salvagedLog) compareIndex() error {
	missing, err := l.missingEntries()
	if err != nil {
		return err
	}
	inIndex := map[uint64][]format.Owner{}
	for _, p := range missing {
		inIndex[p.sequence] = append(inIndex[p.sequence], p.owner)
	}
	var added []indexKey // copies without an entry
	for _, key := range l.unlisted {
		more, err := l.copyUnlisted(key, inIndex[format.SequenceOf(key)])
		if err != nil {
			return err
		}
		added = append(added, more...)
	}
	if err := l.to.Flush(); err != nil {
		return err
	}
	l.reportMissing(missing, added)
	return nil
}

// missingEntries returns the entries that the old index has and the new one lacks.
func (l *salvagedLog) missingEntries() (missing []indexKey, err error) {
	err = l.file.Walk(l.ctx, l.index, pages.Visitor{
		Element: func(e pages.Element) error {
			if len(e.Key) != len(format.Owner{})+l.keyBytes {
				l.lost("an entry in the index of the mail, and perhaps its message")
				return nil
			}
			if _, isTotals := l.layout.TotalsOwner(e.Key); !isTotals && !l.to.Has(l.layout.Index, e.Key) {
				missing = append(missing, indexKey{format.Owner(e.Key), format.SequenceOf(e.Key[len(format.Owner{}):])})
			}
			return nil
		},
		Damaged: func(_, _ []byte, err error) error {
			l.lost(fmt.Sprintf("a part of the index of the mail, so removed messages may come back: %v", err))
			return nil
		},
	})
	return missing, err
}

// copyUnlisted copies a record for everyone who may have a copy of it. It returns the copies that the index lacks.
func (l *salvagedLog) copyUnlisted(key []byte, inIndex []format.Owner) (added []indexKey, err error) {
	e, _, _, errFind := l.file.Find(l.records, key)
	r, errRead := l.read(e, l.bucket(l.records, format.BodyKey(key)))
	owners := l.likelyOwners(r, inIndex)
	if cmp.Or(errFind, errRead) != nil || len(owners) == 0 || format.SequenceOf(key) > l.records.Sequence {
		l.lost(fmt.Sprintf("record %x of the messages, whose key or recipients are damaged", key))
		return nil, nil
	}
	var copies []Copy
	for _, o := range owners {
		copies = append(copies, Copy{o, format.ToNewOwner})
		if !slices.Contains(inIndex, o) {
			added = append(added, indexKey{o, format.SequenceOf(key)})
			l.lost("the entry of message " + l.to.MessageID(o, format.SequenceOf(key)) + " in the index of the mail: it is copied, even if it was removed")
		}
	}
	return added, l.keep(r, copies)
}

// likelyOwners returns the owners of a record that the index disagrees with. Only a single owner has a checksum.
func (l *salvagedLog) likelyOwners(r salvagedRecord, inIndex []format.Owner) []format.Owner {
	owners := l.ownersOf(r.Record, r.bucket)
	if !r.Shared && r.HasHeadSum && r.CheckHead(r.key) == nil {
		return owners
	}
	if !r.Shared && r.HasHeadSum && len(inIndex) > 0 {
		return inIndex
	}
	for _, o := range inIndex {
		if !slices.Contains(owners, o) {
			owners = append(owners, o)
		}
	}
	return owners
}

// reportMissing reports the entries that the new store still lacks. It leaves out the damaged entry of an added copy,
// which has half of its key, and an id that never existed.
func (l *salvagedLog) reportMissing(missing, added []indexKey) {
	for _, p := range missing {
		key := format.SequenceKey(p.sequence)
		if l.to.Has(l.layout.Index, format.EntryKey(p.owner, key)) {
			continue
		}
		i := slices.IndexFunc(added, func(a indexKey) bool { return a.owner == p.owner || a.sequence == p.sequence })
		if i >= 0 && !l.isLost(key) {
			added = slices.Delete(added, i, i+1)
			continue
		}
		l.lost("message " + l.to.MessageID(p.owner, p.sequence))
	}
}

// isLost reports whether the old store may have a record that the new one lacks.
func (l *salvagedLog) isLost(key []byte) bool {
	_, ok, _, err := l.file.Find(l.records, key)
	return (ok || err != nil || l.inGap(key)) && !l.to.Has(l.layout.Records, key)
}
