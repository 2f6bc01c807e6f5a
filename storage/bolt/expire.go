package bolt

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Most records have the same TTL and therefore expire in the order of the log, so that order
// is their index. Only a record that expires out of order has a key of its own in the index of
// expiries. It costs a commit up to two more pages (docs/dev/storage.md).

// setExpiry sets when a new record expires. It comes before l.records has the record.
func (l *recordLog) setExpiry(key []byte, r *format.Record, ttl time.Duration) error {
	usual := ttl == 0 || ttl == l.ttl
	if ttl == 0 {
		ttl = l.ttl
	}
	r.ExpiresMillis = (l.age + ttl).Milliseconds()
	// Records with a longer TTL would put all that follow them out of order.
	if usual && r.ExpiresMillis >= l.NewestMillis && format.SequenceOf(key) > l.records.Sequence() {
		l.NewestMillis = r.ExpiresMillis
		return nil
	}
	r.Indexed = true
	l.noneExpired = l.noneExpired && l.timeUntil(r.ExpiresMillis) > 0
	return l.records.Put(format.ExpiryKey(r.ExpiresMillis, key), nil)
}

// expired reports whether a record has expired. One with a damaged head never does, because its expiry may be wrong.
func (l *recordLog) expired(key []byte, r format.Record) bool {
	return l.timeUntil(r.ExpiresMillis) <= 0 && !l.hasDamagedHead(key, r)
}

// timeLeft returns the time until a record expires, or a whole TTL if it is too damaged to expire.
func (l *recordLog) timeLeft(key []byte, r format.Record) time.Duration {
	left := l.timeUntil(r.ExpiresMillis)
	if r.Damaged || left <= 0 && l.hasDamagedHead(key, r) {
		return l.ttl
	}
	return left
}

func (l *recordLog) timeUntil(expires int64) time.Duration {
	return time.Duration(expires)*time.Millisecond - l.age
}

// hasDamagedHead checks the head of a record, and reports the damage.
func (l *recordLog) hasDamagedHead(key []byte, r format.Record) bool {
	err := r.CheckHead(key)
	if err != nil {
		l.damaged(key, err)
	}
	return err != nil
}

func (l *recordLog) damaged(key []byte, err error) {
	l.store.damaged(fmt.Sprintf("record %x of %s", key, l.layout.Records), err)
}

// removeExpiry removes a record from the index of expiries. A damaged head cannot tell whether and where it is there.
func (l *recordLog) removeExpiry(key []byte, r format.Record) error {
	if r.CheckHead(key) != nil {
		r.ExpiresMillis, r.Indexed = l.findExpiry(key)
	}
	if !r.Indexed {
		return nil
	}
	return l.records.Delete(format.ExpiryKey(r.ExpiresMillis, key))
}

// findExpiry searches the whole index of expiries for a record.
func (l *recordLog) findExpiry(key []byte) (expires int64, ok bool) {
	c := l.records.Cursor()
	for k, _ := c.Seek([]byte{format.ExpiryMark}); len(k) > 0 && k[0] == format.ExpiryMark; k, _ = c.Next() {
		if expires, of := format.ParseExpiryKey(k); bytes.Equal(of, key) {
			return expires, true
		}
	}
	return 0, false
}

// firstExpired returns an expired record; ok is false if there is none.
func (l *recordLog) firstExpired() (key []byte, r format.Record, ok bool, err error) {
	expiries := l.records.Cursor()
	for k, _ := expiries.Seek([]byte{format.ExpiryMark}); len(k) > 0 && k[0] == format.ExpiryMark; k, _ = expiries.Next() {
		expires, key := format.ParseExpiryKey(k)
		if l.timeUntil(expires) > 0 {
			break
		}
		if r, ok, _ := l.record(key); ok && l.expired(key, r) { // one damaged record must not keep the others from expiring
			return bytes.Clone(key), r, true, nil
		}
	}
	for key = format.SequenceKey(l.RemovedUpTo); ; {
		key, r, ok, err = l.next(l.all(), key)
		switch {
		case errors.Is(err, storage.ErrDamaged) && key != nil:
			continue // a damaged record is skipped here too
		case err != nil:
			return nil, format.Record{}, false, err
		case !ok:
			l.RemovedUpTo = l.records.Sequence()
			return nil, format.Record{}, false, nil
		case r.Indexed:
			continue
		}
		// No record in order expires after the newest, so a later expiry is suspect too.
		due := l.timeUntil(r.ExpiresMillis) <= 0
		if suspect := due || r.ExpiresMillis > l.NewestMillis; !suspect || !l.hasDamagedHead(key, r) {
			l.RemovedUpTo = format.SequenceOf(key) - 1
			return key, r, due, nil
		}
	}
}

// expire removes expired records until it has removed enough copies or all. It returns how
// many copies it removed.
func (l *recordLog) expire(enough int) (removed int, err error) {
	if l.keepsExpired || l.noneExpired {
		return 0, nil
	}
	for removed < enough {
		key, r, ok, err := l.firstExpired()
		if !ok || err != nil {
			l.noneExpired = err == nil
			return removed, err
		}
		copies, err := l.remove(key, r, nil)
		if copies == 0 && (err == nil || errors.Is(err, format.ErrNoBody)) { // a damaged record without copies would stay the first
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
func (l *recordLog) makeSpace(a addition, shares []format.Share, size int64) error {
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
	if !errors.Is(full, storage.ErrFull) || l.keepsExpired {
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
	n, all := int64(len(a.owners)), l.Totals
	if l.computers != nil {
		all = l.computers.Of(a.computer)
	}
	if !below(format.Plus(all, n*size, n), l.caps.all) {
		return fmt.Errorf("the total of all owners: %w", storage.ErrFull)
	}
	for _, o := range a.owners {
		t, err := l.ownerTotals(o)
		if err != nil {
			return err
		}
		if !below(format.Plus(t, size, 1), l.caps.owner) {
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
		err := s.do(ctx, t)
		if !errors.Is(err, errExpiredLeft) {
			return err
		}
		err = s.do(ctx, &task{
			pages: 2 * expirePerCommit,
			work:  func(t *txn) error { return t.expireOnce() },
		})
		if err != nil {
			return err
		}
	}
}

// A transaction collects the expired copies that it removes, and writes them to storage.ExpiredRows when it is finished.
// The list is therefore committed or rolled back with the removals, whatever becomes of each task.

// expiredCopy is a copy that was removed after its expiry.
type expiredCopy struct {
	owner         format.Owner
	sequence      uint64
	expiresMillis int64 // the store's age at the expiry
	share         format.Share
}

// listIfExpired is called for each copy that is removed.
func (l *recordLog) listIfExpired(key []byte, r format.Record, o format.Owner, e format.Entry) {
	if l.store.opts.ListExpired && e.Share&format.IsExtra == 0 && l.expired(key, r) {
		l.expiredCopies = append(l.expiredCopies, expiredCopy{o, format.SequenceOf(key), r.ExpiresMillis, e.Share})
	}
}

// dropExpiredCopies leaves out the records of a refused deposit, which may have expired at once.
func (l *recordLog) dropExpiredCopies(sequences []uint64) {
	l.expiredCopies = slices.DeleteFunc(l.expiredCopies, func(c expiredCopy) bool { return slices.Contains(sequences, c.sequence) })
}

// appendExpiredCopies appends what the transaction has listed. now is the wall-clock time at l.age.
func (l *recordLog) appendExpiredCopies(all []storage.ExpiredCopy, now time.Time) []storage.ExpiredCopy {
	for _, c := range l.expiredCopies {
		e := storage.ExpiredCopy{Name: storage.Name(c.owner), Delivery: !l.layout.Indexed(), At: now.Add(l.timeUntil(c.expiresMillis))}
		if !e.Delivery {
			e.Position, e.Shortened, e.Known = c.sequence, c.share&format.IsShortened != 0, c.share&format.ToNewOwner == 0
		}
		all = append(all, e)
	}
	return all
}

// expiredPerRow keeps a row below half a page, because a full file may have no long run of free pages.
const expiredPerRow = 40

// writeExpiredCopies writes the rows. If they need a damaged page, the list is lost and the removals are committed without it.
func (t *txn) writeExpiredCopies() error {
	all := t.hooks.appendExpiredCopies(t.mail.appendExpiredCopies(nil, t.now), t.now)
	if len(all) == 0 {
		return nil
	}
	err := guard.Do(func() error { return t.putExpiredCopies(all) })
	if errors.Is(err, guard.ErrPage) {
		t.mail.store.damaged("a page of the rows, so expired mail is not counted", err)
		return nil
	}
	return err
}

// putExpiredCopies gives the rows random keys, because a compaction or a restore sets back the number of the transaction.
func (t *txn) putExpiredCopies(all []storage.ExpiredCopy) error {
	rows := format.RowsOf(t.tx)
	for some := range slices.Chunk(all, expiredPerRow) {
		var value []byte
		for _, c := range some {
			value = storage.AppendExpired(value, c)
		}
		key := fmt.Appendf(nil, "%s%012x/%.16s", storage.ExpiredRows, t.mail.age.Milliseconds(), rand.Text())
		if err := rows.Put(key, format.EncodeRow(key, value)); err != nil {
			return err
		}
	}
	return nil
}

// removeExpired removes the expired records of one log, which open returns for a reader, and in for the writer.
func (s *Store) removeExpired(ctx context.Context, open func(*layered.Tx, time.Duration) recordLog, in func(*txn) *recordLog) error {
	var found bool
	err := s.file.View(func(tx *layered.Tx) (err error) {
		l := open(tx, s.file.Age.Age())
		if err = l.loadState(tx); err == nil {
			_, _, found, err = l.firstExpired()
		}
		return err
	})
	if !found && !errors.Is(err, guard.ErrPage) { // the writer can leave out a damaged page
		return err
	}
	for removed := maxAcknowledged; removed >= maxAcknowledged; {
		err := s.do(ctx, &task{work: func(t *txn) (err error) {
			removed, err = in(t).expire(maxAcknowledged)
			return err
		}})
		if err != nil {
			return err
		}
	}
	return nil
}
