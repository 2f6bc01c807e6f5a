package bolt

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// The head has one checksum for all its values. A wrong secret would change all ids, and a wrong clock could make all
// mail expire, so a store with a damaged head does not open.

// headSum is the checksum of the keys and values that were added, in their order.
type headSum struct {
	sum    uint32
	stored []byte // nil if a version before 8 wrote the head
}

func (h *headSum) add(key, value []byte) error {
	switch {
	case bytes.Equal(key, headSumKey):
		h.stored = value
	case !bytes.Equal(key, closedKey): // a copy lacks it, and a wrong one only makes Open verify the file
		h.sum = crc32.Update(crc32.Update(h.sum, castagnoli, key), castagnoli, value)
	}
	return nil
}

func (h *headSum) encode() []byte { return binary.BigEndian.AppendUint32(nil, h.sum) }

func (h *headSum) err() error {
	if h.stored != nil && !bytes.Equal(h.stored, h.encode()) {
		return fmt.Errorf("the head of the store: %w", errSum)
	}
	return nil
}

// checkHead returns an error if the head does not match its checksum.
func checkHead(tx *layered.Tx) error {
	var h headSum
	return cmp.Or(treeOf(tx, headBucket).ForEach(h.add), h.err())
}

// checkUsable is checkHead, and also returns the error of checkNothingLost.
func checkUsable(tx *layered.Tx) error { return cmp.Or(checkHead(tx), checkNothingLost(tx)) }

// sumHead writes the checksum of the head. It follows each change of a head that was whole.
func sumHead(tx *layered.Tx) error {
	var h headSum
	head := treeOf(tx, headBucket)
	return cmp.Or(head.ForEach(h.add), head.Put(headSumKey, h.encode()))
}

// changeHead calls change, and writes the checksum of the head. A damaged head keeps its wrong checksum.
func changeHead(tx *layered.Tx, change func(*layered.Tx) error) error {
	whole := checkHead(tx) == nil
	if err := change(tx); err != nil || !whole {
		return err
	}
	return sumHead(tx)
}

// updateHead is changeHead in a commit of its own, for a file without a redo log.
func updateHead(db *bbolt.DB, change func(*layered.Tx) error) error {
	return layered.Update(db, func(tx *layered.Tx) error { return changeHead(tx, change) })
}

// head records a damaged head as a finding, and returns only other errors.
func (c *checker) head(k kind) error {
	err := c.store.view(checkUsable)
	if errors.Is(err, errDamaged) {
		c.store.damaged("the "+k.name, err)
		return nil
	}
	return err
}

// logState is what a log knows about itself. It is in headBucket, which every commit writes
// anyway.
type logState struct {
	totals storage.Totals // the sum over all owners

	// Most records expire in the order of the log. The others are in the index of
	// expiries. See expire.go.
	newestMillis int64  // latest expiry of a record in order
	removedUpTo  uint64 // up to this sequence number, no record in order is left

	// oldTTLMillis is how many milliseconds after their arrival the records of versions 1 and 2
	// expire, which do not say it themselves.
	oldTTLMillis int64
}

func readState(tx *layered.Tx, key []byte) (s logState, err error) {
	return decodeState(tx.Bucket(headBucket).Get(key))
}

func decodeState(b []byte) (s logState, err error) {
	if s.totals, err = decodeTotals(b[:min(len(b), totalsBytes)]); err != nil || len(b) <= totalsBytes {
		return s, err
	}
	if len(b) != totalsBytes+3*8 {
		return s, fmt.Errorf("a log's state of %d bytes: %w", len(b), errDamaged)
	}
	b = b[totalsBytes:]
	s.newestMillis = int64(binary.BigEndian.Uint64(b))
	s.removedUpTo = binary.BigEndian.Uint64(b[8:])
	s.oldTTLMillis = int64(binary.BigEndian.Uint64(b[16:]))
	return s, nil
}

func (s logState) write(tx *layered.Tx, key []byte) error {
	b := encodeTotals(s.totals)
	for _, v := range []uint64{uint64(s.newestMillis), s.removedUpTo, uint64(s.oldTTLMillis)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return tx.Bucket(headBucket).Put(key, b)
}

// upgradeState gives a log of version 1 or 2 the state that newer versions need. All its
// records expire in order, ttl after they arrived.
func upgradeState(tx *layered.Tx, key []byte, ttl time.Duration) error {
	s, err := readState(tx, key)
	if err != nil {
		return err
	}
	s.oldTTLMillis = ttl.Milliseconds()
	s.newestMillis = s.oldTTLMillis
	if saved := tx.Bucket(headBucket).Get(clockKey); len(saved) >= 8 {
		s.newestMillis += millis(saved).Milliseconds() // the newest record is at least as old
	}
	return s.write(tx, key)
}

const totalsBytes = 16

func encodeTotals(t storage.Totals) []byte {
	b := make([]byte, 0, totalsBytes+3*8)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(t.Bytes)), uint64(t.Messages))
}

// decodeTotals decodes the result of encodeTotals. An empty b means zero.
func decodeTotals(b []byte) (storage.Totals, error) {
	switch len(b) {
	case 0:
		return storage.Totals{}, nil
	case totalsBytes:
		return storage.Totals{
			Bytes:    int64(binary.BigEndian.Uint64(b)),
			Messages: int64(binary.BigEndian.Uint64(b[8:])),
		}, nil
	default:
		return storage.Totals{}, fmt.Errorf("totals of %d bytes: %w", len(b), errDamaged)
	}
}

func millis(b []byte) time.Duration {
	return time.Duration(binary.BigEndian.Uint64(b)) * time.Millisecond
}
