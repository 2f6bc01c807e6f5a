package bolt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/ids"
	"github.com/holdmail/holdmail/storage/table"
)

// IsEmpty reports whether the store at path is missing, or has no mail, no webhook delivery, no policy and no record of
// OpenPayload. It changes nothing, and reads only a few pages of a file of any version that is not empty. The error is
// ErrInUse if a relay has the store open.
func IsEmpty(path string) (bool, error) {
	empty, err := isEmpty(path)
	if err != nil {
		return false, fmt.Errorf("reading the store %s: %w", path, file.Judge(context.Background(), path, boltfile.Store, err))
	}
	return empty, nil
}

func isEmpty(path string) (empty bool, err error) {
	err = file.ViewClosed(path, file.LockTimeout, func(tx *layered.Tx) error {
		version, err := format.CheckSchema(tx)
		if err != nil {
			return err
		}
		records, err := hasRecords(tx)
		empty = !records && !hasPolicies(tx, version) && !hasOpenPayload(tx, version)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err == nil && empty { // callers replace an empty store, so the head alone must not decide that
		err = file.Verify(context.Background(), path, slog.New(slog.DiscardHandler))
	}
	return empty, err
}

// hasRecords reports whether the store has mail or deliveries, or may have some that its totals do not count.
func hasRecords(tx *layered.Tx) (bool, error) {
	mail, errMail := format.ReadState(tx, format.TotalsKey)
	deliveries, errDeliveries := format.ReadState(tx, format.HookTotalsKey)
	return mail.Totals.Messages > 0 || deliveries.Totals.Messages > 0 || format.CheckNothingLost(tx) != nil, errors.Join(format.CheckHead(tx), errMail, errDeliveries)
}

// hasPolicies reports whether the store has a policy that is not cleared. A damaged one counts.
func hasPolicies(tx *layered.Tx, version int) bool {
	if !format.KindOf(format.PolicyBucket).IsIn(version) {
		return false
	}
	c := format.PoliciesOf(tx).Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		if p, err := format.DecodePolicy(k, v); err != nil || len(p.Document) > 0 {
			return true
		}
	}
	return false
}

// hasOpenPayload reports whether the store has a row of a kind that people count.
func hasOpenPayload(tx *layered.Tx, version int) bool {
	if !format.KindOf(format.RowBucket).IsIn(version) {
		return false
	}
	rows := format.TreeOf(tx, format.OptionalBucket).Bucket(format.RowBucket)
	for _, kind := range table.Kinds() {
		if k, _ := rows.Cursor().Seek([]byte(kind.Prefix)); kind.Prefix != "" && kind.Has(string(k)) {
			return true
		}
	}
	return false
}

// maxWaitingKeys limits how many keys ReadWaiting looks at in each log, because no relay can open the store meanwhile.
const maxWaitingKeys = 100_000

// ReadWaiting lists up to limit envelopes and limit deliveries of the store at path, and looks for a row. It changes
// nothing, and does not wait for a relay that has the store open. The error is fs.ErrNotExist if there is no store.
func ReadWaiting(path string, clock storage.Clock, limit int, row string) (w storage.Waiting, err error) {
	err = file.ViewClosed(path, time.Nanosecond, func(tx *layered.Tx) error {
		version, err := format.CheckSchema(tx)
		if err != nil {
			return err
		}
		if err := format.CheckHead(tx); err != nil {
			return err
		}
		head := tx.Bucket(format.HeadBucket)
		now, _, err := age.Restore(clock, head.Get(format.ClockKey))
		if err != nil {
			return err
		}
		w.Origin = originOf(head.Get(format.SecretKey))
		w.HasRow = format.KindOf(format.RowBucket).IsIn(version) && format.TreeOf(tx, format.OptionalBucket).Bucket(format.RowBucket).Get([]byte(row)) != nil
		return errors.Join(addWaiting(&w, tx, format.MailLayout, now.Age(), limit), addWaiting(&w, tx, format.HookLayout, now.Age(), limit))
	})
	if errors.Is(err, ErrInUse) {
		return storage.Waiting{InUse: true}, nil
	}
	return w, file.Judge(context.Background(), path, boltfile.Store, err)
}

// addWaiting adds the unexpired records of a log to w, newest first. It leaves out damaged ones.
func addWaiting(w *storage.Waiting, tx *layered.Tx, l format.Layout, now time.Duration, limit int) error {
	state, err := format.ReadState(tx, l.StateKey)
	if err != nil || state.Totals.Messages == 0 {
		return err
	}
	keyBytes := len(ids.Delivery{})
	if l.Indexed() {
		keyBytes = len(format.SequenceKey(0))
	}
	c := format.TreeOf(tx, l.Records).Cursor()
	k, v := c.Last()
	hasRecords := false
	for passed, found := 0, 0; k != nil; k, v = c.Prev() {
		passed++
		if len(k) != keyBytes {
			continue
		}
		hasRecords = true
		if passed > maxWaitingKeys || found == limit {
			w.Partial = true
			break
		}
		r, err := format.DecodeRecord(v, state.OldTTLMillis)
		left := time.Duration(r.ExpiresMillis)*time.Millisecond - now
		if err != nil || left <= 0 {
			continue
		}
		record := storage.WaitingRecord{Position: format.SequenceOf(k), Copies: int64(r.Copies), Received: time.UnixMilli(r.ReceivedMillis), Left: left}
		if !l.Indexed() {
			record.Delivery = ids.Delivery(k).String()
		}
		w.Records, found = append(w.Records, record), found+1
	}
	if !hasRecords {
		return fmt.Errorf("the totals count %d records, and none is found: %w", state.Totals.Messages, storage.ErrDamaged)
	}
	return nil
}

// HasLaterMail reports whether two closed files are copies of one store, and whether that store took mail after the
// second copy and before the first. It reads only a few pages.
//
// A store stays the same over a restore, a compaction and a salvage. The target of a migration is another store.
func HasLaterMail(path, other string) (later, sameStore bool, err error) {
	a, err := positionOf(path)
	if err != nil {
		return false, false, err
	}
	b, err := positionOf(other)
	if err != nil || !bytes.Equal(a.secret, b.secret) {
		return false, false, err
	}
	// The sequence alone does not tell, because each restore continues it at a random place.
	return a.sequence > b.sequence && bytes.Compare(a.age, b.age) >= 0, true, nil
}

// position is where a copy stands in the history of its store.
type position struct {
	secret   []byte
	age      []byte // the first eight bytes of the saved clock, which are big-endian
	sequence uint64 // the last message's sequence number
}

func positionOf(path string) (p position, err error) {
	err = file.ViewClosed(path, file.LockTimeout, func(tx *layered.Tx) error {
		head, log := tx.Top().Bucket(format.HeadBucket), tx.Top().Bucket(format.LogBucket)
		if !head.Exists() || !log.Exists() {
			return format.ErrNoBucket
		}
		clock := head.Get(format.ClockKey)
		p = position{bytes.Clone(head.Get(format.SecretKey)), bytes.Clone(clock[:min(len(clock), 8)]), log.Sequence()}
		return nil
	})
	return p, file.Judge(context.Background(), path, boltfile.Copy, err)
}
