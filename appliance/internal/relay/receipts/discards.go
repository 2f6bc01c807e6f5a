package receipts

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Anybody can make mailboxes and discard their mail, so the store remembers only the latest, in 129 KiB. A receipt that is
// older than a forgotten discard counts as lost. Mailboxes are spread over the pages by a keyed hash, so a stranger
// needs thousands of them between two parts to disturb an upload.
const (
	pages        = 64
	pageDiscards = 64
)

// page is a row with the last discards of some mailboxes.
type page struct {
	Ledger    uint64 // a hash of the key of the ledger that has numbered them
	Forgotten uint64 // the highest number that was dropped
	// Discards has the latest first. Unused places are zero.
	Discards [pageDiscards]discard
}

// discard sums up the discards of a mailbox.
type discard struct {
	Mailbox uint64 // a keyed hash of its name
	Number  uint64 // of the last one
	OfAll   uint64 // the number of the last one that concerns all uploads
	Before  int64  // the others concern only uploads that began up to this Unix time, in milliseconds
}

// ends reports whether a discard may have removed a part that was confirmed up to a receipt.
func (d discard) ends(c content) bool {
	isTooOld := d.Number > c.Discards && c.Began <= d.Before
	return d.OfAll > c.Discards || isTooOld
}

// last returns a discard that ends all receipts which the discards of the mailbox end.
func (p *page) last(mailbox uint64) discard {
	if i := p.index(mailbox); i >= 0 {
		return p.Discards[i]
	}
	return discard{Mailbox: mailbox, Number: p.Forgotten, OfAll: p.Forgotten}
}

func (p *page) index(mailbox uint64) int {
	return slices.IndexFunc(p.Discards[:], func(d discard) bool { return d.Mailbox == mailbox })
}

// add puts d in the place of the former discard of its mailbox, or else of the oldest one.
func (p *page) add(d discard) {
	replaced := p.index(d.Mailbox)
	if replaced < 0 {
		replaced = pageDiscards - 1
		p.Forgotten = max(p.Forgotten, p.Discards[replaced].Number)
	}
	copy(p.Discards[1:], p.Discards[:replaced])
	p.Discards[0] = d
}

// Discard ends the receipts that were given so far for deposits into a mailbox. If before is in the past and not zero, it
// spares the uploads that began later. It works on a full disk.
func (b *Book) Discard(ctx context.Context, mailbox string, before time.Time) error {
	_, err := b.change(ctx, func(l *ledger) ([]storage.Row, bool, error) {
		if l.Key == "" { // there is no receipt
			return nil, false, nil
		}
		hash := l.hash(mailbox)
		p, err := b.readPage(ctx, *l, hash)
		if err != nil {
			return nil, false, err
		}
		l.Discards++
		d := p.last(hash)
		d.Number = l.Discards
		if before.IsZero() || before.After(time.Now()) {
			d.OfAll = d.Number
		} else {
			d.Before = max(d.Before, before.UnixMilli())
		}
		p.add(d)
		value, err := binary.Append(nil, binary.BigEndian, p)
		return []storage.Row{{Key: pageKey(hash), Value: value}}, true, err
	})
	if err != nil {
		return fmt.Errorf("recording a discard: %w", err)
	}
	return nil
}

// lastDiscard returns a discard that ends all receipts which the discards of the mailboxes end.
func (b *Book) lastDiscard(ctx context.Context, l ledger, mailboxes []string) (last discard, err error) {
	read := map[string]*page{}
	for _, mailbox := range mailboxes {
		hash := l.hash(mailbox)
		key := pageKey(hash)
		if read[key] == nil {
			if read[key], err = b.readPage(ctx, l, hash); err != nil {
				return discard{}, err
			}
		}
		d := read[key].last(hash)
		last = discard{Number: max(last.Number, d.Number), OfAll: max(last.OfAll, d.OfAll), Before: max(last.Before, d.Before)}
	}
	return last, nil
}

// readPage returns the page of the mailbox with this hash. A damaged page has forgotten all discards so far.
func (b *Book) readPage(ctx context.Context, l ledger, mailbox uint64) (*page, error) {
	empty := &page{Ledger: l.hash("")}
	value, err := b.rows.Get(ctx, pageKey(mailbox))
	if errors.Is(err, storage.ErrDamaged) {
		empty.Forgotten = l.Discards
		return empty, nil
	}
	if err != nil {
		return nil, err
	}
	var p page
	if _, err := binary.Decode(value, binary.BigEndian, &p); err != nil || p.Ledger != empty.Ledger {
		return empty, nil
	}
	return &p, nil
}

func pageKey(mailbox uint64) string { return fmt.Sprint("#receipts/discards/", mailbox%pages) }

func (l ledger) hash(mailbox string) uint64 {
	sum := sha256.Sum256([]byte("mailbox " + l.Key + mailbox))
	return binary.BigEndian.Uint64(sum[:])
}
