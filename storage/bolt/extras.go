package bolt

import (
	"encoding/binary"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
)

// extra is a storage.Extra without its name.
type extra struct {
	person format.Owner
	listed bool
}

// extrasOf returns the extra copies by their owners, or nil if there are none.
func extrasOf(named []storage.Extra) (all map[format.Owner]extra) {
	for _, e := range named {
		if all == nil {
			all = map[format.Owner]extra{}
		}
		o := format.OwnerOf(e.Recipient)
		all[o] = extra{personOf(e.Recipient, o), e.Listed}
	}
	return all
}

// share returns what e adds to the share of a copy.
func (e extra) share(known bool) format.Share {
	if known || e.listed {
		return format.IsExtra
	}
	return format.IsExtra | format.ToStranger
}

// extraParts returns the keys of the extraTotals to which a copy counts.
func extraParts(s format.Share) (parts []format.Share) {
	if s&format.IsExtra == 0 {
		return nil
	}
	if s.Source() != 0 {
		parts = append(parts, format.IsExtra|s.Source())
	}
	if s&format.ToStranger != 0 {
		parts = append(parts, format.IsExtra|format.ToStranger)
	}
	return append(parts, format.IsExtra)
}

// extraTotals has the totals of all extra copies, of the copies of strangers, and of the copies of each source, unless
// they are zero.
type extraTotals map[format.Share]storage.Totals

func (t *extraTotals) count(s format.Share, size, copies int64) {
	for _, part := range extraParts(s) {
		t.set(part, format.Plus((*t)[part], size, copies))
	}
}

func (t *extraTotals) set(part format.Share, held storage.Totals) {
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
		if err := part.Save(b, held); err != nil {
			return err
		}
	}
	return nil
}

func (t *extraTotals) load(b tree) error {
	c := b.Cursor()
	for k, v := c.Seek(format.IsExtra.Key()); k != nil; k, v = c.Next() {
		if err := format.CheckShareKey(k, v); err != nil {
			return err
		}
		held, err := format.DecodeShare(k, v)
		if err != nil {
			return err
		}
		t.set(format.Share(binary.BigEndian.Uint16(k)), held)
	}
	return nil
}

// extraLimit returns the limit for a key of extraTotals.
func (l *shareLedger) extraLimit(part format.Share) storage.Totals {
	source := l.limits.Source
	switch part &^ format.IsExtra {
	case 0:
		return l.limits.Extras
	case format.ToStranger:
		return l.limits.StrangerExtras
	case format.FromOnion:
		source = l.limits.Onion
	}
	return storage.Totals{Bytes: source.Bytes / 2, Messages: source.Messages / 2}
}

// checkExtras returns storage.ErrFull if the extra ones among copies of size bytes would exceed a limit.
func (l *shareLedger) checkExtras(shares []format.Share, size int64) error {
	var added extraTotals
	for _, s := range shares {
		added.count(s, size, 1)
	}
	for part, more := range added {
		if held := format.Plus(l.extras[part], more.Bytes, more.Messages); held.Messages > 1 && !within(held, l.extraLimit(part)) {
			return fmt.Errorf("the share of extra copies: %w", storage.ErrFull)
		}
	}
	return nil
}

// makeExtra makes copies of a record extra ones. Also after an error, it returns the entries that it has replaced.
func (l *recordLog) makeExtra(key []byte, r format.Record, extras map[format.Owner]extra) (before map[format.Owner]format.Entry, err error) {
	before = map[format.Owner]format.Entry{}
	for o, x := range extras {
		e, ok, err := l.entry(o, key)
		if err != nil {
			return before, err
		}
		if !ok || e.Share&format.IsExtra != 0 {
			continue
		}
		marked := format.Entry{Size: e.Size, Share: e.Share | x.share(l.shares.known.knows(x.person))}
		if err := l.shares.checkExtras([]format.Share{marked.Share}, r.CountedBytes()); err != nil {
			return before, l.unlessExpiredLeft(err)
		}
		if err := l.replaceCopies(key, r, map[format.Owner]format.Entry{o: marked}); err != nil {
			return before, err
		}
		before[o] = e
	}
	return before, nil
}

// replaceCopies gives copies of a record other entries.
func (l *recordLog) replaceCopies(key []byte, r format.Record, entries map[format.Owner]format.Entry) error {
	for o := range entries {
		if _, _, err := l.removeCopy(key, o, r); err != nil {
			return err
		}
	}
	return l.addCopies(key, entries)
}
