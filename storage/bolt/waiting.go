package bolt

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/age"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/ids"
)

// maxPassed limits how many keys ReadWaiting looks at in each log, because no relay can open the store meanwhile.
const maxPassed = 100_000

// ReadWaiting lists up to limit envelopes and limit deliveries of the store at path, and looks for a row. It changes
// nothing, and does not wait for a relay that has the store open. The error is fs.ErrNotExist if there is no store.
func ReadWaiting(path string, clock storage.Clock, limit int, row string) (w storage.Waiting, err error) {
	err = viewClosed(path, time.Nanosecond, func(tx *bbolt.Tx) error {
		version, err := checkSchema(tx)
		if err != nil {
			return err
		}
		if err := checkHead(tx); err != nil {
			return err
		}
		head := tx.Bucket(headBucket)
		now, _, err := age.Restore(clock, head.Get(clockKey))
		if err != nil {
			return err
		}
		w.Origin = originOf(head.Get(secretKey))
		w.HasRow = kindOf(rowBucket).isIn(version) && treeOf(tx, extrasBucket).Bucket(rowBucket).Get([]byte(row)) != nil
		return errors.Join(addWaiting(&w, tx, mailLayout, now.Age(), limit), addWaiting(&w, tx, hookLayout, now.Age(), limit))
	})
	if errors.Is(err, ErrInUse) {
		return storage.Waiting{InUse: true}, nil
	}
	return w, judge(context.Background(), path, boltfile.Store, err)
}

// addWaiting adds the unexpired records of a log to w, newest first. It leaves out damaged ones.
func addWaiting(w *storage.Waiting, tx *bbolt.Tx, l layout, now time.Duration, limit int) error {
	state, err := readState(tx, l.stateKey)
	if err != nil || state.totals.Messages == 0 {
		return err
	}
	keyBytes := len(ids.Delivery{})
	if l.indexed() {
		keyBytes = len(sequenceKey(0))
	}
	c := treeOf(tx, l.records).Cursor()
	k, v := c.Last()
	hasRecords := false
	for passed, found := 0, 0; k != nil; k, v = c.Prev() {
		passed++
		if len(k) != keyBytes {
			continue
		}
		hasRecords = true
		if passed > maxPassed || found == limit {
			w.Partial = true
			break
		}
		r, err := decodeRecord(v, state.oldTTL)
		left := time.Duration(r.expires)*time.Millisecond - now
		if err != nil || left <= 0 {
			continue
		}
		record := storage.WaitingRecord{Position: sequenceOf(k), Copies: int64(r.copies), Received: time.UnixMilli(r.received), Left: left}
		if !l.indexed() {
			record.Delivery = ids.Delivery(k).String()
		}
		w.Records, found = append(w.Records, record), found+1
	}
	if !hasRecords {
		return fmt.Errorf("the totals count %d records, and none is found: %w", state.totals.Messages, errDamaged)
	}
	return nil
}

func originOf(secret []byte) (o storage.Origin) {
	sum := sha256.Sum256(append([]byte("origin"), secret...))
	return storage.Origin(sum[:len(o)])
}

// Newest returns the highest positions that an envelope and a delivery have had. A copy of the file has had the same.
func (t *Transfer) Newest() (envelope, delivery uint64, err error) {
	err = t.store.view(func(tx *bbolt.Tx) error {
		envelope, delivery = treeOf(tx, logBucket).Sequence(), treeOf(tx, hookLogBucket).Sequence()
		return nil
	})
	return envelope, delivery, err
}
