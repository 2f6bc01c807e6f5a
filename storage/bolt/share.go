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
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// share says which parts of the store a copy counts towards, besides its mailbox. Zero is
// mail of clients that cannot be told apart, and mail of versions 1 and 2, which counts towards
// no part.
type share uint16

const (
	// sourceBits is the length of the keyed hash that stands for a source. It is short, so
	// that a stolen file does not reveal who wrote to whom: a thief who also has the key, and
	// tries all IPv4 addresses, finds four million for each message. The price is that a
	// source shares its part with one in a thousand others.
	sourceBits = 10

	fromSource share = 1 << sourceBits // the lower bits are the hash
	fromOnion  share = 1 << (sourceBits + 1)
	toNewOwner share = 1 << (sourceBits + 2) // the owner was not known at the deposit
	isExtra    share = 1 << (sourceBits + 3) // the copy is a storage.Extra
	toStranger share = 1 << (sourceBits + 4) // it is an extra copy, and its owner was neither known nor listed

	isShortened share = 1 << (sourceBits + 5) // the envelope was Shortened; this bit counts towards no part

	mailboxesKey share = 1 // no copy has it; it names the saved number of mailboxes
)

// source returns the part of the share that depends on the source.
func (s share) source() share { return s & (toNewOwner - 1) }

// shareOf returns the share of mail from a source.
func (s *Store) shareOf(from storage.Source) share {
	switch {
	case from.Onion:
		return fromOnion
	case from.Name == "":
		return 0
	}
	mac := hmac.New(sha256.New, s.names.Secret[:])
	mac.Write([]byte(from.Name))
	return fromSource | share(binary.BigEndian.Uint16(mac.Sum(nil)))%(1<<sourceBits)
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
	sources   [1 << sourceBits]storage.Totals
	onion     storage.Totals
	newOwners storage.Totals
	mailboxes storage.Totals // Messages is the number of mailboxes with mail
}

// of returns the totals of a source, or nil if its mail counts towards no share.
func (t *shareTotals) of(s share) *storage.Totals {
	switch {
	case s&fromOnion != 0:
		return &t.onion
	case s&fromSource != 0:
		return &t.sources[s%(1<<sourceBits)]
	}
	return nil
}

func (t *shareTotals) count(s share, size, copies int64) {
	if held := t.of(s); held != nil {
		*held = plus(*held, size, copies)
	}
	if s&toNewOwner != 0 {
		t.newOwners = plus(t.newOwners, size, copies)
	}
	t.extras.count(s, size, copies)
}

func (t *shareTotals) equal(u *shareTotals) bool {
	return t.fixedTotals == u.fixedTotals && maps.Equal(t.extras, u.extras)
}

// all yields a share of each kind and for each source, with its totals.
func (t *fixedTotals) all() iter.Seq2[share, *storage.Totals] {
	return func(yield func(share, *storage.Totals) bool) {
		if !yield(toNewOwner, &t.newOwners) || !yield(fromOnion, &t.onion) || !yield(mailboxesKey, &t.mailboxes) {
			return
		}
		for i := range t.sources {
			if !yield(fromSource|share(i), &t.sources[i]) {
				return
			}
		}
	}
}

// save writes the totals for the next Open. They are valid until something else is committed.
func (t *shareTotals) save(tx *layered.Tx) error {
	if old := treeOf(tx, shareBucket); old.Exists() {
		if err := old.ForEach(checkShareKey); err != nil {
			return err
		}
		if err := tx.Top().DeleteBucket(shareBucket); err != nil {
			return err
		}
	}
	b, err := tx.Top().CreateBucket(shareBucket)
	if err != nil {
		return err
	}
	for s, held := range t.all() {
		if *held == (storage.Totals{}) {
			continue
		}
		if err := s.save(b, *held); err != nil {
			return err
		}
	}
	return t.extras.save(b)
}

// checkShareKey returns an error if a damaged page leads to the keys, and pages, of other buckets.
func checkShareKey(key, _ []byte) error {
	if len(key) != 2 {
		return fmt.Errorf("the totals of the shares: %w", errDamaged)
	}
	return nil
}

// decodeShare returns the totals that save has written, or zero if b is nil.
func decodeShare(key, b []byte) (t storage.Totals, err error) {
	if b == nil {
		return t, nil
	}
	if b, err = sizedValue(key, b, totalsBytes); err != nil {
		return t, err
	}
	return decodeTotals(b)
}

func checkShare(key, value []byte) error {
	_, err := decodeShare(key, value)
	return cmp.Or(checkShareKey(key, value), err)
}

func (s share) key() []byte { return binary.BigEndian.AppendUint16(nil, uint16(s)) }

func (s share) save(b tree, held storage.Totals) error {
	return b.Put(s.key(), withSum(s.key(), encodeTotals(held)))
}

// loadShares returns the totals that save wrote, or the result of countShares if the file was not
// closed in order.
func loadShares(tx *layered.Tx) (*shareTotals, error) {
	b := tx.Bucket(shareBucket)
	if !b.Exists() || !closedInOrder(tx) {
		t, err := countShares(tx)
		return t, cmp.Or(err, checkIndexCount(tx))
	}
	t := &shareTotals{}
	for s, held := range t.all() {
		var err error
		if *held, err = decodeShare(s.key(), b.Get(s.key())); err != nil {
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
	state, err := readState(tx, totalsKey)
	if err != nil {
		return err
	}
	var listed int64
	err = treeOf(tx, mailIndexBucket).ForEach(func(k, _ []byte) error {
		if _, isTotals := mailLayout.totalsOwner(k); !isTotals {
			listed++
		}
		return nil
	})
	if err == nil && listed != state.totals.Messages {
		err = fmt.Errorf("it lists %d messages, and the totals say %d: %w", listed, state.totals.Messages, errDamaged)
	}
	return err
}

// countShares counts all mail in tx. With an error it returns what it has counted: all but the damaged entries, up to
// a damaged page.
func countShares(tx *layered.Tx) (t *shareTotals, err error) {
	defer guard.Recover(&err)
	t = &shareTotals{}
	var damage error
	err = treeOf(tx, mailIndexBucket).ForEach(func(k, v []byte) error {
		if _, ok := mailLayout.totalsOwner(k); ok {
			t.mailboxes.Messages++
			return nil
		}
		e, err := decodeEntry(v)
		t.count(e.share, int64(e.size), 1)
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
func (l *shareLedger) count(o owner, s share, size, copies int64) {
	if s&isExtra != 0 && !l.ownsExtras {
		l.extras, l.ownsExtras = maps.Clone(l.extras), true
	}
	l.shareTotals.count(s, size, copies)
	k := mailboxShare{o, s.source()}
	if held, ok := l.counted[k]; ok {
		l.counted[k] = plus(held, size, copies)
	}
}

// countMailbox follows a mailbox, given its number of messages before and after a change. l is nil for deliveries.
func (l *shareLedger) countMailbox(before, after int64) {
	if l != nil {
		l.mailboxes.Messages += min(after, 1) - min(before, 1)
	}
}

// sharesOf returns the share of each owner's copy of a new record, or nil if it counts towards none.
func (l *recordLog) sharesOf(a addition) []share {
	if l.shares == nil || a.persons == nil {
		return nil
	}
	shares := make([]share, len(a.persons))
	for i, o := range a.persons {
		shares[i] = a.from
		if !l.shares.known.knows(o) {
			shares[i] |= toNewOwner
		}
		if e, ok := a.extras[a.owners[i]]; ok {
			shares[i] |= e.share(shares[i]&toNewOwner == 0)
		}
	}
	return shares
}

// checkShares returns storage.ErrFull if a record of size bytes for each owner of a, which count
// towards shares, would exceed a share.
func (l *recordLog) checkShares(a addition, shares []share, size int64) error {
	var toNew int64
	for _, s := range shares {
		if s&toNewOwner != 0 {
			toNew++
		}
	}
	if toNew > 0 && !within(plus(l.shares.newOwners, toNew*size, toNew), l.shares.limits.NewOwners) {
		return fmt.Errorf("the share of new owners: %w", storage.ErrFull)
	}
	if err := l.shares.checkExtras(shares, size); err != nil {
		return err
	}
	from := shares[0].source()
	held := l.shares.of(from)
	if held == nil {
		return nil
	}
	store, mailbox := l.shares.limits.Source, l.shares.limits.SourceMailbox
	listed := cmp.Or(l.shares.limits.ListedMailbox, mailbox)
	if from == fromOnion {
		store, mailbox, listed = l.shares.limits.Onion, l.shares.limits.OnionMailbox, l.shares.limits.OnionMailbox
	}
	n := int64(len(a.owners))
	if !within(plus(*held, n*size, n), store) {
		return fmt.Errorf("the share of one source: %w", storage.ErrFull)
	}
	for _, o := range a.owners {
		limit := mailbox
		if slices.Contains(a.listed, o) {
			limit = listed
		}
		if within(plus(*held, size, 1), limit) {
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
func (l *recordLog) checkMailboxShare(o owner, from share, size int64, limit storage.Totals) error {
	all, err := l.ownerTotals(o)
	if err != nil || within(plus(all, size, 1), limit) {
		return err
	}
	held, ok := l.shares.counted[mailboxShare{o, from}]
	if !ok {
		if held, err = l.countMailboxShare(o, from); err != nil {
			return err
		}
		l.shares.counted.add(mailboxShare{o, from}, held)
	}
	if !within(plus(held, size, 1), limit) {
		return fmt.Errorf("the share of one source in a mailbox: %w", storage.ErrFull)
	}
	return nil
}

func (l *recordLog) countMailboxShare(o owner, from share) (held storage.Totals, err error) {
	c := l.owners.Cursor()
	for k, v := c.Seek(o[:]); len(k) == len(o)+8 && owner(k) == o && k[len(o)] != totalsMark; k, v = c.Next() {
		e, err := decodeEntry(v)
		if err != nil {
			return held, err
		}
		if e.share.source() == from {
			held = plus(held, int64(e.size), 1)
		}
	}
	return held, nil
}

// mailboxShare is what a source holds of one mailbox.
type mailboxShare struct {
	mailbox owner
	from    share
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
