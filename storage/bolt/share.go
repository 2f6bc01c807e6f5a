package bolt

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// shareOf returns the share of mail from a source.
func (s *Store) shareOf(from storage.Source) format.Share {
	switch {
	case from.Onion:
		return format.FromOnion
	case from.Name == "":
		return 0
	}
	mac := hmac.New(sha256.New, s.names.Secret[:])
	mac.Write([]byte(from.Name))
	return format.FromSource | format.Share(binary.BigEndian.Uint16(mac.Sum(nil)))%(1<<format.SourceBits)
}

// shareTotals are the totals of each share. While the store is open they are in memory, because
// another bucket would cost every deposit some pages. Close saves them, and after a crash Open
// counts them.
type shareTotals struct {
	fixedTotals
	extras extraTotals
}

// fixedTotals are the totals that every transaction copies.
type fixedTotals struct {
	sources   [1 << format.SourceBits]storage.Totals
	onion     storage.Totals
	newOwners storage.Totals
	mailboxes storage.Totals // Messages is the number of mailboxes with mail
}

// of returns the totals of a source, or nil if its mail counts towards no share.
func (t *shareTotals) of(s format.Share) *storage.Totals {
	switch {
	case s&format.FromOnion != 0:
		return &t.onion
	case s&format.FromSource != 0:
		return &t.sources[s%(1<<format.SourceBits)]
	}
	return nil
}

func (t *shareTotals) count(s format.Share, size, copies int64) {
	if held := t.of(s); held != nil {
		*held = format.Plus(*held, size, copies)
	}
	if s&format.ToNewOwner != 0 {
		t.newOwners = format.Plus(t.newOwners, size, copies)
	}
	t.extras.count(s, size, copies)
}

func (t *shareTotals) equal(u *shareTotals) bool {
	return t.fixedTotals == u.fixedTotals && maps.Equal(t.extras, u.extras)
}

// all yields a share of each kind and for each source, with its totals.
func (t *fixedTotals) all() iter.Seq2[format.Share, *storage.Totals] {
	return func(yield func(format.Share, *storage.Totals) bool) {
		if !yield(format.ToNewOwner, &t.newOwners) || !yield(format.FromOnion, &t.onion) || !yield(format.MailboxesKey, &t.mailboxes) {
			return
		}
		for i := range t.sources {
			if !yield(format.FromSource|format.Share(i), &t.sources[i]) {
				return
			}
		}
	}
}

// save writes the totals for the next Open. They are valid until something else is committed.
func (t *shareTotals) save(tx *layered.Tx) error {
	if old := format.TreeOf(tx, format.ShareBucket); old.Exists() {
		if err := old.ForEach(format.CheckShareKey); err != nil {
			return err
		}
		if err := tx.Top().DeleteBucket(format.ShareBucket); err != nil {
			return err
		}
	}
	b, err := tx.Top().CreateBucket(format.ShareBucket)
	if err != nil {
		return err
	}
	for s, held := range t.all() {
		if *held == (storage.Totals{}) {
			continue
		}
		if err := s.Save(b, *held); err != nil {
			return err
		}
	}
	return t.extras.save(b)
}

// loadShares returns the totals that save wrote, or the result of countShares if the file was not
// closed in order.
func loadShares(tx *layered.Tx) (*shareTotals, error) {
	b := tx.Bucket(format.ShareBucket)
	if !b.Exists() || !format.ClosedInOrder(tx) {
		t, err := countShares(tx)
		return t, cmp.Or(err, checkIndexCount(tx))
	}
	t := &shareTotals{}
	for s, held := range t.all() {
		var err error
		if *held, err = format.DecodeShare(s.Key(), b.Get(s.Key())); err != nil {
			return countShares(tx)
		}
	}
	if t.extras.load(b) != nil || t.mailboxes.Messages <= 0 { // without mailboxes, the store is empty or an older holdmail has closed it
		return countShares(tx)
	}
	return t, nil
}

// checkIndexCount returns an error if the index does not list as many messages as the head counts, as in a copy that was
// made while mail arrived. No fetch would notice what the index lacks.
func checkIndexCount(tx *layered.Tx) (err error) {
	defer guard.Recover(&err)
	state, err := format.ReadState(tx, format.TotalsKey)
	if err != nil {
		return err
	}
	var listed int64
	err = format.TreeOf(tx, format.MailIndexBucket).ForEach(func(k, _ []byte) error {
		if _, isTotals := format.MailLayout.TotalsOwner(k); !isTotals {
			listed++
		}
		return nil
	})
	if err == nil && listed != state.Totals.Messages {
		err = fmt.Errorf("it lists %d messages, and the totals say %d: %w", listed, state.Totals.Messages, storage.ErrDamaged)
	}
	return err
}

// countShares counts all mail in tx. With an error it returns what it has counted: all but the damaged entries, up to
// a damaged page.
func countShares(tx *layered.Tx) (t *shareTotals, err error) {
	defer guard.Recover(&err)
	t = &shareTotals{}
	var damage error
	err = format.TreeOf(tx, format.MailIndexBucket).ForEach(func(k, v []byte) error {
		if _, ok := format.MailLayout.TotalsOwner(k); ok {
			t.mailboxes.Messages++
			return nil
		}
		e, err := format.DecodeEntry(v)
		t.count(e.Share, int64(e.Size), 1)
		damage = cmp.Or(damage, err)
		return nil
	})
	return t, cmp.Or(err, damage)
}

// shareLedger keeps the totals of the shares in one transaction.
type shareLedger struct {
	shareTotals
	counted mailboxShares
	limits  storage.Shares
	known   knownOwners

	ownsExtras bool // the extras are no longer shared with the last commit
}

// count adds a copy to the totals of its share, or removes it.
func (l *shareLedger) count(o format.Owner, s format.Share, size, copies int64) {
	if s&format.IsExtra != 0 && !l.ownsExtras {
		l.extras, l.ownsExtras = maps.Clone(l.extras), true
	}
	l.shareTotals.count(s, size, copies)
	k := mailboxShare{o, s.Source()}
	if held, ok := l.counted[k]; ok {
		l.counted[k] = format.Plus(held, size, copies)
	}
}

// countMailbox follows a mailbox, given its number of messages before and after a change. l is nil for deliveries.
func (l *shareLedger) countMailbox(before, after int64) {
	if l != nil {
		l.mailboxes.Messages += min(after, 1) - min(before, 1)
	}
}

// sharesOf returns the share of each owner's copy of a new record, or nil if it counts towards none.
func (l *recordLog) sharesOf(a addition) []format.Share {
	if l.shares == nil || a.persons == nil {
		return nil
	}
	shares := make([]format.Share, len(a.persons))
	for i, o := range a.persons {
		shares[i] = a.from
		if !l.shares.known.knows(o) {
			shares[i] |= format.ToNewOwner
		}
		if e, ok := a.extras[a.owners[i]]; ok {
			shares[i] |= e.share(shares[i]&format.ToNewOwner == 0)
		}
	}
	return shares
}

// checkShares returns storage.ErrFull if a record of size bytes for each owner of a, which count
// towards shares, would exceed a share.
func (l *recordLog) checkShares(a addition, shares []format.Share, size int64) error {
	var toNew int64
	for _, s := range shares {
		if s&format.ToNewOwner != 0 {
			toNew++
		}
	}
	if toNew > 0 && !within(format.Plus(l.shares.newOwners, toNew*size, toNew), l.shares.limits.NewOwners) {
		return fmt.Errorf("the share of new owners: %w", storage.ErrFull)
	}
	if err := l.shares.checkExtras(shares, size); err != nil {
		return err
	}
	from := shares[0].Source()
	held := l.shares.of(from)
	if held == nil {
		return nil
	}
	store, mailbox := l.shares.limits.Source, l.shares.limits.SourceMailbox
	listed := cmp.Or(l.shares.limits.ListedMailbox, mailbox)
	if from == format.FromOnion {
		store, mailbox, listed = l.shares.limits.Onion, l.shares.limits.OnionMailbox, l.shares.limits.OnionMailbox
	}
	n := int64(len(a.owners))
	if !within(format.Plus(*held, n*size, n), store) {
		return fmt.Errorf("the share of one source: %w", storage.ErrFull)
	}
	for _, o := range a.owners {
		limit := mailbox
		if slices.Contains(a.listed, o) {
			limit = listed
		}
		if within(format.Plus(*held, size, 1), limit) {
			continue // even if all of it is in this mailbox
		}
		if err := l.checkMailboxShare(o, from, size, limit); err != nil {
			return err
		}
	}
	return nil
}

// checkMailboxShare returns storage.ErrFull if another message of size bytes would exceed what
// a source may hold of one mailbox. It counts the mailbox only if that has more than this.
func (l *recordLog) checkMailboxShare(o format.Owner, from format.Share, size int64, limit storage.Totals) error {
	all, err := l.ownerTotals(o)
	if err != nil || within(format.Plus(all, size, 1), limit) {
		return err
	}
	held, ok := l.shares.counted[mailboxShare{o, from}]
	if !ok {
		if held, err = l.countMailboxShare(o, from); err != nil {
			return err
		}
		l.shares.counted.add(mailboxShare{o, from}, held)
	}
	if !within(format.Plus(held, size, 1), limit) {
		return fmt.Errorf("the share of one source in a mailbox: %w", storage.ErrFull)
	}
	return nil
}

func (l *recordLog) countMailboxShare(o format.Owner, from format.Share) (held storage.Totals, err error) {
	c := l.owners.Cursor()
	for k, v := c.Seek(o[:]); len(k) == len(o)+8 && format.Owner(k) == o && k[len(o)] != format.TotalsMark; k, v = c.Next() {
		e, err := format.DecodeEntry(v)
		if err != nil {
			return held, err
		}
		if e.Share.Source() == from {
			held = format.Plus(held, int64(e.Size), 1)
		}
	}
	return held, nil
}

// mailboxShare is what a source holds of one mailbox.
type mailboxShare struct {
	mailbox format.Owner
	from    format.Share
}

// mailboxShares are the totals that had to be counted, so that a source cannot make the store
// count a large mailbox for every deposit. They are exact.
type mailboxShares map[mailboxShare]storage.Totals

const maxMailboxShares = 4096

func (m mailboxShares) add(k mailboxShare, held storage.Totals) {
	if len(m) == maxMailboxShares {
		clear(m)
	}
	m[k] = held
}

// within is below for a share. A share of zero has no limit.
func within(t, max storage.Totals) bool { return max == storage.Totals{} || below(t, max) }
