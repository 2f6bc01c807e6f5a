package bolt

import (
	"encoding/binary"
	"fmt"

	"github.com/holdmail/holdmail/storage"
)

// extra is a storage.Extra without its name.
type extra struct {
	person owner
	listed bool
}

// extrasOf returns the extra copies by their owners, or nil if there are none.
func extrasOf(named []storage.Extra) (all map[owner]extra) {
	for _, e := range named {
		if all == nil {
			all = map[owner]extra{}
		}
		o := ownerOf(e.Recipient)
		all[o] = extra{personOf(e.Recipient, o), e.Listed}
	}
	return all
}

// share returns what e adds to the share of a copy.
func (e extra) share(known bool) share {
	if known || e.listed {
		return isExtra
	}
	return isExtra | toStranger
}

// extraParts returns the keys of the extraTotals to which a copy counts.
func (s share) extraParts() (parts []share) {
	if s&isExtra == 0 {
		return nil
	}
	if s.source() != 0 {
		parts = append(parts, isExtra|s.source())
	}
	if s&toStranger != 0 {
		parts = append(parts, isExtra|toStranger)
	}
	return append(parts, isExtra)
}

// extraTotals has the totals of all extra copies, of the copies of strangers, and of the copies of each source, unless
// they are zero.
type extraTotals map[share]storage.Totals

func (t *extraTotals) count(s share, size, copies int64) {
	for _, part := range s.extraParts() {
		t.set(part, plus((*t)[part], size, copies))
	}
}

func (t *extraTotals) set(part share, held storage.Totals) {
	switch {
	case held == storage.Totals{}:
		delete(*t, part)
	case *t == nil:
		*t = extraTotals{part: held}
	default:
		(*t)[part] = held
	}
}

func (t *extraTotals) save(b tree) error {
	for part, held := range *t {
		if err := part.save(b, held); err != nil {
			return err
		}
	}
	return nil
}

func (t *extraTotals) load(b tree) error {
	c := b.Cursor()
	for k, v := c.Seek(isExtra.key()); k != nil; k, v = c.Next() {
		if err := checkShareKey(k, v); err != nil {
			return err
		}
		held, err := decodeShare(k, v)
		if err != nil {
			return err
		}
		t.set(share(binary.BigEndian.Uint16(k)), held)
	}
	return nil
}

// extraLimit returns the limit for a key of extraTotals.
func (l *shareLedger) extraLimit(part share) storage.Totals {
	source := l.limits.Source
	switch part &^ isExtra {
	case 0:
		return l.limits.Extras
	case toStranger:
		return l.limits.StrangerExtras
	case fromOnion:
		source = l.limits.Onion
	}
	return storage.Totals{Bytes: source.Bytes / 2, Messages: source.Messages / 2}
}

// checkExtras returns storage.ErrFull if the extra ones among copies of size bytes would exceed a limit.
func (l *shareLedger) checkExtras(shares []share, size int64) error {
	var added extraTotals
	for _, s := range shares {
		added.count(s, size, 1)
	}
	for part, more := range added {
		if held := plus(l.extras[part], more.Bytes, more.Messages); held.Messages > 1 && !within(held, l.extraLimit(part)) {
			return fmt.Errorf("the share of extra copies: %w", storage.ErrFull)
		}
	}
	return nil
}

// makeExtra makes copies of a record extra ones. Also after an error, it returns the entries that it has replaced.
func (l *recordLog) makeExtra(key []byte, r record, extras map[owner]extra) (before map[owner]entry, err error) {
	before = map[owner]entry{}
	for o, x := range extras {
		e, ok, err := l.entry(o, key)
		if err != nil {
			return before, err
		}
		if !ok || e.share&isExtra != 0 {
			continue
		}
		marked := entry{e.size, e.share | x.share(l.shares.known.knows(x.person))}
		if err := l.shares.checkExtras([]share{marked.share}, r.countedBytes()); err != nil {
			return before, l.unlessExpiredLeft(err)
		}
		if err := l.replaceCopies(key, r, map[owner]entry{o: marked}); err != nil {
			return before, err
		}
		before[o] = e
	}
	return before, nil
}

// replaceCopies gives copies of a record other entries.
func (l *recordLog) replaceCopies(key []byte, r record, entries map[owner]entry) error {
	for o := range entries {
		if _, _, err := l.removeCopy(key, o, r); err != nil {
			return err
		}
	}
	return l.addCopies(key, entries)
}
