package format

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// The head has one checksum for all its values. A wrong secret would change all ids, and a wrong clock could make all
// mail expire, so a store with a damaged head does not open.

// HeadSum is the checksum of the keys and values that were added, in their order.
type HeadSum struct {
	sum    uint32
	stored []byte // nil if a version before 8 wrote the head
}

// Add takes the next entry of the head. It returns nil, so that it can be passed to ForEach.
func (h *HeadSum) Add(key, value []byte) error {
	switch {
	case bytes.Equal(key, HeadSumKey):
		h.stored = value
	case !bytes.Equal(key, ClosedKey): // a copy lacks it, and a wrong one only makes Open verify the file
		h.sum = crc32.Update(crc32.Update(h.sum, Castagnoli, key), Castagnoli, value)
	}
	return nil
}

func (h *HeadSum) encode() []byte { return binary.BigEndian.AppendUint32(nil, h.sum) }

// Err returns an error if the entries do not match the checksum among them.
func (h *HeadSum) Err() error {
	if h.stored != nil && !bytes.Equal(h.stored, h.encode()) {
		return fmt.Errorf("the head of the store: %w", ErrSum)
	}
	return nil
}

// CheckHead returns an error if the head does not match its checksum.
func CheckHead(tx *layered.Tx) error {
	var h HeadSum
	return cmp.Or(TreeOf(tx, HeadBucket).ForEach(h.Add), h.Err())
}

// CheckUsable is CheckHead, and also returns the error of CheckNothingLost.
func CheckUsable(tx *layered.Tx) error { return cmp.Or(CheckHead(tx), CheckNothingLost(tx)) }

// SumHead writes the checksum of the head. It follows each change of a head that was whole.
func SumHead(tx *layered.Tx) error {
	var h HeadSum
	head := TreeOf(tx, HeadBucket)
	return cmp.Or(head.ForEach(h.Add), head.Put(HeadSumKey, h.encode()))
}

// ChangeHead calls change, and writes the checksum of the head. A damaged head keeps its wrong checksum.
func ChangeHead(tx *layered.Tx, change func(*layered.Tx) error) error {
	whole := CheckHead(tx) == nil
	if err := change(tx); err != nil || !whole {
		return err
	}
	return SumHead(tx)
}

// SumOfHead returns the checksum of a head with these values.
func SumOfHead(head map[string][]byte) []byte {
	var h HeadSum
	for _, key := range slices.Sorted(maps.Keys(head)) {
		h.Add([]byte(key), head[key])
	}
	return h.encode()
}

// ClosedBy returns the number of the commit that closed the file in order, or 0.
func ClosedBy(closed []byte) uint64 {
	if len(closed) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(closed)
}

// ClosedInOrder reports whether the last commit has closed the file.
func ClosedInOrder(tx *layered.Tx) bool {
	return ClosedBy(tx.Bucket(HeadBucket).Get(ClosedKey)) == uint64(tx.ID())
}

// LogState is what a log knows about itself. It is in HeadBucket, which every commit writes
// anyway.
type LogState struct {
	Totals storage.Totals // the sum over all owners

	// Most records expire in the order of the log. The others are in the index of
	// expiries.
	NewestMillis int64  // latest expiry of a record in order
	RemovedUpTo  uint64 // up to this sequence number, no record in order is left

	// OldTTLMillis is how many milliseconds after their arrival the records of versions 1 and 2
	// expire, which do not say it themselves.
	OldTTLMillis int64
}

// ReadState returns the state under a key of the head, or zero if the log has never had a record.
func ReadState(tx *layered.Tx, key []byte) (s LogState, err error) {
	return DecodeState(tx.Bucket(HeadBucket).Get(key))
}

// DecodeState decodes what Write has stored, or the state of version 1 or 2.
func DecodeState(b []byte) (s LogState, err error) {
	if s.Totals, err = DecodeTotals(b[:min(len(b), totalsBytes)]); err != nil || len(b) <= totalsBytes {
		return s, err
	}
	if len(b) != totalsBytes+3*8 {
		return s, fmt.Errorf("a log's state of %d bytes: %w", len(b), storage.ErrDamaged)
	}
	b = b[totalsBytes:]
	s.NewestMillis = int64(binary.BigEndian.Uint64(b))
	s.RemovedUpTo = binary.BigEndian.Uint64(b[8:])
	s.OldTTLMillis = int64(binary.BigEndian.Uint64(b[16:]))
	return s, nil
}

// Write puts the state under a key of the head.
func (s LogState) Write(tx *layered.Tx, key []byte) error {
	b := EncodeTotals(s.Totals)
	for _, v := range []uint64{uint64(s.NewestMillis), s.RemovedUpTo, uint64(s.OldTTLMillis)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return tx.Bucket(HeadBucket).Put(key, b)
}

// UpgradeState gives a log of version 1 or 2 the state that newer versions need. All its
// records expire in order, ttl after they arrived.
func UpgradeState(tx *layered.Tx, key []byte, ttl time.Duration) error {
	s, err := ReadState(tx, key)
	if err != nil {
		return err
	}
	s.OldTTLMillis = ttl.Milliseconds()
	s.NewestMillis = s.OldTTLMillis
	if saved := tx.Bucket(HeadBucket).Get(ClockKey); len(saved) >= 8 {
		s.NewestMillis += Millis(saved).Milliseconds() // the newest record is at least as old
	}
	return s.Write(tx, key)
}

const totalsBytes = 16

// Plus returns t with more bytes and copies, or fewer if these are negative.
func Plus(t storage.Totals, size, copies int64) storage.Totals {
	return storage.Totals{Bytes: t.Bytes + size, Messages: t.Messages + copies}
}

// EncodeTotals encodes totals for DecodeTotals.
func EncodeTotals(t storage.Totals) []byte {
	b := make([]byte, 0, totalsBytes+3*8)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(t.Bytes)), uint64(t.Messages))
}

// DecodeTotals decodes the result of EncodeTotals. An empty b means zero.
func DecodeTotals(b []byte) (storage.Totals, error) {
	switch len(b) {
	case 0:
		return storage.Totals{}, nil
	case totalsBytes:
		return storage.Totals{
			Bytes:    int64(binary.BigEndian.Uint64(b)),
			Messages: int64(binary.BigEndian.Uint64(b[8:])),
		}, nil
	default:
		return storage.Totals{}, fmt.Errorf("totals of %d bytes: %w", len(b), storage.ErrDamaged)
	}
}

// Millis decodes the time in the first eight bytes of b.
func Millis(b []byte) time.Duration {
	return time.Duration(binary.BigEndian.Uint64(b)) * time.Millisecond
}
