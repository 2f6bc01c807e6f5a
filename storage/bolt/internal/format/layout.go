package format

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"

	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Layout says where in the file a log is. In the bucket Records, the key of a record
// begins with its sequence number.
//
// A log may have an index: another bucket, with an entry for each copy of a record, sorted
// by owner. The totals of an owner are in the index, or in records if the log has no index.
type Layout struct {
	Records  []byte // the name of the bucket with the records
	Index    []byte // the name of the index's bucket; nil if the log has no index
	StateKey []byte // the key of the log's state in HeadBucket
}

var (
	MailLayout = Layout{Records: LogBucket, Index: MailIndexBucket, StateKey: TotalsKey}
	HookLayout = Layout{Records: HookLogBucket, StateKey: HookTotalsKey}
)

// Indexed reports whether the log has an index.
func (l Layout) Indexed() bool { return l.Index != nil }

// Owner identifies the mailbox or the hook that a record belongs to. For a mailbox it is
// the SHA-256 of the recipient's name, which may be longer than a bbolt key.
type Owner [sha256.Size]byte

// OwnerOf returns the owner of a mailbox.
func OwnerOf(recipient string) Owner { return sha256.Sum256([]byte(recipient)) }

// Join returns a followed by b. The capacity is constant, so that the compiler can keep
// most keys off the heap.
func Join(a, b []byte) []byte { return append(append(make([]byte, 0, 64), a...), b...) }

// SequenceKey returns the key of a record of mail.
func SequenceKey(sequence uint64) []byte { return binary.BigEndian.AppendUint64(nil, sequence) }

// SequenceOf returns the sequence number with which a key begins.
func SequenceOf(key []byte) uint64 { return binary.BigEndian.Uint64(key) }

// BodyKey returns the key of the bucket with a record's body.
func BodyKey(key []byte) []byte { return Join(key, []byte{'b'}) }

// EntryKey returns the key of an owner's copy in the index.
func EntryKey(o Owner, key []byte) []byte { return Join(o[:], key) }

// ExpiryMark is the first byte of a key in the index of expiries, which is in the same bucket
// as the records and follows the newest of them.
const ExpiryMark = 0xfe

// ExpiryKey returns the key of a record in the index of expiries.
func ExpiryKey(expires int64, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64(append(make([]byte, 0, 64), ExpiryMark), uint64(expires)), key...)
}

// ParseExpiryKey returns what a key in the index of expiries was made of.
func ParseExpiryKey(k []byte) (expires int64, key []byte) {
	return int64(binary.BigEndian.Uint64(k[1:])), k[1+8:]
}

// TotalsMark is the first byte of a totals key where other keys have their sequence number.
// Sequence numbers are smaller, so the totals follow the newest entry or record. A new
// record therefore mostly changes only one page for both.
const TotalsMark = 0xff

var totalsSuffix = bytes.Repeat([]byte{TotalsMark}, 8)

// OwnerTotalsKey returns the key of an owner's totals.
func (l Layout) OwnerTotalsKey(o Owner) []byte {
	if l.Indexed() {
		return EntryKey(o, totalsSuffix)
	}
	return Join([]byte{TotalsMark}, o[:])
}

// TotalsOwner returns the owner that a totals key belongs to; ok is false for the key of
// an entry or a record.
func (l Layout) TotalsOwner(key []byte) (o Owner, ok bool) {
	if l.Indexed() {
		return Owner(key), bytes.Equal(key[len(o):], totalsSuffix)
	}
	if key[0] != TotalsMark {
		return o, false
	}
	return Owner(key[1:]), true
}

// SkipIDs moves the sequence number of the next envelope ahead.
func SkipIDs(tx *layered.Tx, n uint64) error {
	mail := TreeOf(tx, LogBucket)
	return mail.SetSequence(mail.Sequence() + n)
}

// JumpAhead skips so many ids that new messages get none that another copy of the file has used. Nobody may know how many
// those were, or how often the file was copied, so the number is random.
func JumpAhead(tx *layered.Tx) error { return SkipIDs(tx, 1<<47+rand.Uint64N(1<<47)) }
