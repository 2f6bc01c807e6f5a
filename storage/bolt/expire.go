package bolt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Most records have the same TTL and therefore expire in the order of the log, so that order
// is their index. Only a record that expires out of order has a key of its own in the index of
// expiries. It costs a commit up to two more pages (docs/dev/storage.md).

// setExpiry sets when a new record expires. It comes before l.records has the record.
func (l *recordLog) setExpiry(key []byte, r *record, ttl time.Duration) error {
	usual := ttl == 0 || ttl == l.ttl
	if ttl == 0 {
		ttl = l.ttl
	}
	r.expires = (l.age + ttl).Milliseconds()
	// Records with a longer TTL would put all that follow them out of order.
	if usual && r.expires >= l.newest && sequenceOf(key) > l.records.Sequence() {
		l.newest = r.expires
		return nil
	}
	r.indexed = true
	l.noneExpired = l.noneExpired && l.until(r.expires) > 0
	return l.records.Put(expiryKey(r.expires, key), nil)
}

// expired reports whether a record has expired. One with a damaged head never does, because its expiry may be wrong.
func (l *recordLog) expired(key []byte, r record) bool {
	return l.until(r.expires) <= 0 && !l.hasDamagedHead(key, r)
}

// left returns the time until a record expires, or a whole TTL if it is too damaged to expire.
func (l *recordLog) left(key []byte, r record) time.Duration {
	left := l.until(r.expires)
	if r.damaged || left <= 0 && l.hasDamagedHead(key, r) {
		return l.ttl
	}
	return left
}

func (l *recordLog) until(expires int64) time.Duration {
	return time.Duration(expires)*time.Millisecond - l.age
}

// hasDamagedHead checks the head of a record, and reports the damage.
func (l *recordLog) hasDamagedHead(key []byte, r record) bool {
	err := r.checkHead(key)
	if err != nil {
		l.damaged(key, err)
	}
	return err != nil
}

func (l *recordLog) damaged(key []byte, err error) {
	l.store.damaged(fmt.Sprintf("record %x of %s", key, l.layout.records), err)
}

// removeExpiry removes a record from the index of expiries. A damaged head cannot tell whether and where it is there.
func (l *recordLog) removeExpiry(key []byte, r record) error {
	if r.checkHead(key) != nil {
		r.expires, r.indexed = l.findExpiry(key)
	}
	if !r.indexed {
		return nil
	}
	return l.records.Delete(expiryKey(r.expires, key))
}

// findExpiry searches the whole index of expiries for a record.
func (l *recordLog) findExpiry(key []byte) (expires int64, ok bool) {
	c := l.records.Cursor()
	for k, _ := c.Seek([]byte{expiryMark}); len(k) > 0 && k[0] == expiryMark; k, _ = c.Next() {
		if expires, of := parseExpiryKey(k); bytes.Equal(of, key) {
			return expires, true
		}
	}
	return 0, false
}

// firstExpired returns an expired record; ok is false if there is none.
func (l *recordLog) firstExpired() (key []byte, r record, ok bool, err error) {
	expiries := l.records.Cursor()
	for k, _ := expiries.Seek([]byte{expiryMark}); len(k) > 0 && k[0] == expiryMark; k, _ = expiries.Next() {
		expires, key := parseExpiryKey(k)
		if l.until(expires) > 0 {
			break
		}
		if r, ok, _ := l.record(key); ok && l.expired(key, r) { // one damaged record must not keep the others from expiring
			return bytes.Clone(key), r, true, nil
		}
	}
	for key = sequenceKey(l.cleared); ; {
		key, r, ok, err = l.next(l.all(), key)
		switch {
		case errors.Is(err, errDamaged) && key != nil:
			continue // as above
		case err != nil:
			return nil, record{}, false, err
		case !ok:
			l.cleared = l.records.Sequence()
			return nil, record{}, false, nil
		case r.indexed:
			continue
		}
		// No record in order expires after the newest, so a later expiry is suspect too.
		due := l.until(r.expires) <= 0
		if suspect := due || r.expires > l.newest; !suspect || !l.hasDamagedHead(key, r) {
			l.cleared = sequenceOf(key) - 1
			return key, r, due, nil
		}
	}
}

// expire removes expired records until it has removed enough copies or all. It returns how
// many copies it removed.
func (l *recordLog) expire(enough int) (removed int, err error) {
	if l.store.keepExpired || l.noneExpired {
		return 0, nil
	}
	for removed < enough {
		key, r, ok, err := l.firstExpired()
		if !ok || err != nil {
			l.noneExpired = err == nil
			return removed, err
		}
		copies, err := l.remove(key, r, nil)
		if copies == 0 && err == nil { // a damaged record without copies would stay the first
			copies = 1
			err = l.removeRecord(key, r)
		}
		if err != nil {
			return removed, err
		}
		removed += copies
	}
	return removed, nil
}

// expirePerAdd is how many expired copies every new record removes. It is more than
// most records add, so expired mail disappears even from mailboxes that are never
// polled.
const expirePerAdd = 16

// errExpiredLeft means that a record would exceed a cap, and that there are expired records
// whose removal may make space for it.
var errExpiredLeft = fmt.Errorf("expired records are not removed yet: %w", storage.ErrFull)

// makeSpace removes some expired records, and checks that a record of size bytes for each of the
// owners is below the caps and the shares. It never removes an unexpired record.
func (l *recordLog) makeSpace(a addition, shares []share, size int64) error {
	n := int64(len(a.owners))
	if size > l.caps.owner.Bytes || size > l.caps.all.Bytes/n || n > l.caps.all.Messages {
		return fmt.Errorf("larger than a cap: %w", storage.ErrFull)
	}
	if _, err := l.expire(expirePerAdd); err != nil {
		return err
	}
	full := l.checkCaps(a, size)
	if full == nil && shares != nil {
		full = l.checkShares(a, shares, size)
	}
	return l.unlessExpiredLeft(full)
}

// unlessExpiredLeft returns the result of a check, or errExpiredLeft if the removal of expired records may change it.
func (l *recordLog) unlessExpiredLeft(full error) error {
	if !errors.Is(full, storage.ErrFull) || l.store.keepExpired {
		return full
	}
	if _, _, left, err := l.firstExpired(); left || err != nil {
		return errors.Join(err, errExpiredLeft)
	}
	return full
}

// checkCaps returns storage.ErrFull if a record of size bytes for each of the owners would exceed
// a cap. Each home computer has caps of its own.
func (l *recordLog) checkCaps(a addition, size int64) error {
	n, all := int64(len(a.owners)), l.totals
	if l.computers != nil {
		all = l.computers.of(a.computer)
	}
	if !below(plus(all, n*size, n), l.caps.all) {
		return fmt.Errorf("the total of all owners: %w", storage.ErrFull)
	}
	for _, o := range a.owners {
		t, err := l.ownerTotals(o)
		if err != nil {
			return err
		}
		if !below(plus(t, size, 1), l.caps.owner) {
			return fmt.Errorf("the total of one owner: %w", storage.ErrFull)
		}
	}
	return nil
}

func below(t, max storage.Totals) bool { return t.Bytes <= max.Bytes && t.Messages <= max.Messages }

// expirePerCommit is how many expired copies a commit removes if a record needs their space.
// Other callers wait meanwhile.
const expirePerCommit = 256

// add runs a task that adds a record. A cap refuses the record only when all expired records
// are removed, which takes commits of their own if there are many.
func (s *Store) add(ctx context.Context, t *task) error {
	for {
		err := s.writer.do(ctx, t)
		if !errors.Is(err, errExpiredLeft) {
			return err
		}
		err = s.writer.do(ctx, &task{
			pages: 2 * expirePerCommit,
			work:  func(t *txn) error { return t.expireOnce() },
		})
		if err != nil {
			return err
		}
	}
}
