package format

import (
	"encoding/binary"
	"fmt"

	"github.com/holdmail/holdmail/storage"
)

// Record is an envelope or a delivery in a log.
type Record struct {
	ExpiresMillis  int64  // the store's age at which the record expires, in milliseconds
	ReceivedMillis int64  // wall-clock time in Unix milliseconds, for people
	Size           uint32 // the body's length in bytes
	NoteRoomBytes  uint32 // bytes that are reserved for a note; 0 if the record never had one
	Copies         uint32 // how many copies are not removed yet
	Checksum       uint32 // the body's checksum; valid if HasChecksum
	HasChecksum    bool   // false if version 1 or 2 wrote the record, without a checksum
	HeadSum        uint32 // the result of Sum; valid if HasHeadSum
	HasHeadSum     bool   // false if a version before 8 wrote the record
	Owner          Owner  // the only owner; zero if the record is shared
	Shared         bool   // the record has several owners, which are listed in the body's bucket
	BodyInBucket   bool   // the body is in a bucket of its own
	Indexed        bool   // the record expires out of order, and is in the index of expiries
	Body           []byte // empty if BodyInBucket; valid until the transaction ends
	Damaged        bool   // the record cannot be decoded, and all other fields are zero

	Computer storage.Computer // a delivery's home computer; zero if an older version wrote it

	Shortened bool // the entries store this, so it is set only if the record was found through its owner
}

// The first byte of a record says which fields it has. All its bits are in use. Records of older versions stay as they are.
const (
	FlagShared = 1 << iota
	flagBodyInBucket
	flagExpires  // the first time is when the record expires; without it, when it was added
	FlagChecksum // the checksum of the body is in the record, after the fixed fields
	FlagIndexed
	FlagNoted    // the room for a note is in the record, after the checksum
	FlagComputer // the home computer is in the record, after the fixed fields
	FlagSummed   // the checksum of the head is in the record, before the owner
)

// CountedBytes returns how many bytes each copy of the record adds to the totals.
func (r Record) CountedBytes() int64 { return int64(r.Size) + int64(r.NoteRoomBytes) }

// RecordHeadBytes is the length of the fields that every record has.
const RecordHeadBytes = 1 + 8 + 8 + 4 + 4

// Encode encodes the record for DecodeRecord.
func (r Record) Encode() []byte {
	flags := flagExpires | flagIf(r.Shared, FlagShared) | flagIf(r.BodyInBucket, flagBodyInBucket) |
		flagIf(r.HasChecksum, FlagChecksum) | flagIf(r.Indexed, FlagIndexed) | flagIf(r.NoteRoomBytes > 0, FlagNoted) |
		flagIf(r.Computer != storage.Computer{}, FlagComputer) | flagIf(r.HasHeadSum, FlagSummed)
	b := make([]byte, 0, RecordHeadBytes+len(r.Computer)+4+4+SumBytes+len(r.Owner)+len(r.Body))
	b = append(b, flags)
	b = binary.BigEndian.AppendUint64(b, uint64(r.ExpiresMillis))
	b = binary.BigEndian.AppendUint64(b, uint64(r.ReceivedMillis))
	b = binary.BigEndian.AppendUint32(b, r.Size)
	b = binary.BigEndian.AppendUint32(b, r.Copies)
	if flags&FlagComputer != 0 {
		b = append(b, r.Computer[:]...)
	}
	if r.HasChecksum {
		b = binary.BigEndian.AppendUint32(b, r.Checksum)
	}
	if r.NoteRoomBytes > 0 {
		b = binary.BigEndian.AppendUint32(b, r.NoteRoomBytes)
	}
	if r.HasHeadSum {
		b = binary.BigEndian.AppendUint32(b, r.HeadSum)
	}
	if !r.Shared {
		b = append(b, r.Owner[:]...)
	}
	return append(b, r.Body...)
}

// Sum returns the checksum of the key and of all that never changes in the record, without the body. The index confirms
// the number of copies.
func (r Record) Sum(key []byte) uint32 {
	r.Copies, r.HeadSum, r.Body = 0, 0, nil
	return sumOf(key, r.Encode())
}

// CheckHead returns an error if a field of the record is damaged. Its body may still be whole, and is then delivered.
func (r Record) CheckHead(key []byte) error {
	if r.HasHeadSum && r.HeadSum != r.Sum(key) || !r.HasHeadSum && r.BodyInBucket && len(r.Body) > 0 {
		return fmt.Errorf("the head of a record: %w", ErrSum)
	}
	return nil
}

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

// ErrNoBody means that the bucket of a body is missing.
var ErrNoBody = fmt.Errorf("a record without its body: %w", storage.ErrDamaged)

// ComputerIn returns the home computer in an encoded record, or zero.
func ComputerIn(b []byte) (c storage.Computer) {
	if len(b) >= RecordHeadBytes+len(c) && b[0]&FlagComputer != 0 {
		copy(c[:], b[RecordHeadBytes:])
	}
	return c
}

// DecodeRecord decodes the result of Encode, or a record of an older version, which expires
// oldTTL milliseconds after it was added.
func DecodeRecord(b []byte, oldTTL int64) (Record, error) {
	if len(b) < RecordHeadBytes {
		return Record{}, fmt.Errorf("a record of %d bytes has no valid head: %w", len(b), storage.ErrDamaged)
	}
	flags := b[0]
	r := Record{
		Shared:         flags&FlagShared != 0,
		BodyInBucket:   flags&flagBodyInBucket != 0,
		HasChecksum:    flags&FlagChecksum != 0,
		Indexed:        flags&FlagIndexed != 0,
		ExpiresMillis:  int64(binary.BigEndian.Uint64(b[1:])),
		ReceivedMillis: int64(binary.BigEndian.Uint64(b[9:])),
		Size:           binary.BigEndian.Uint32(b[17:]),
		Copies:         binary.BigEndian.Uint32(b[21:]),
		Body:           b[RecordHeadBytes:],
	}
	if flags&flagExpires == 0 {
		r.ExpiresMillis += oldTTL
	}
	if flags&FlagComputer != 0 {
		if len(r.Body) < len(r.Computer) {
			return Record{}, fmt.Errorf("a record without its home computer: %w", storage.ErrDamaged)
		}
		r.Body = r.Body[copy(r.Computer[:], r.Body):]
	}
	if r.HasChecksum {
		if len(r.Body) < 4 {
			return Record{}, fmt.Errorf("a record without its checksum: %w", storage.ErrDamaged)
		}
		r.Checksum, r.Body = binary.BigEndian.Uint32(r.Body), r.Body[4:]
	}
	if flags&FlagNoted != 0 {
		if len(r.Body) < 4 {
			return Record{}, fmt.Errorf("a record without the size of its note: %w", storage.ErrDamaged)
		}
		r.NoteRoomBytes, r.Body = binary.BigEndian.Uint32(r.Body), r.Body[4:]
	}
	r.HasHeadSum = flags&FlagSummed != 0
	if r.HasHeadSum {
		if len(r.Body) < SumBytes {
			return Record{}, fmt.Errorf("a record without the checksum of its head: %w", storage.ErrDamaged)
		}
		r.HeadSum, r.Body = binary.BigEndian.Uint32(r.Body), r.Body[SumBytes:]
	}
	if !r.Shared {
		if len(r.Body) < len(r.Owner) {
			return Record{}, fmt.Errorf("a record without its owner: %w", storage.ErrDamaged)
		}
		r.Body = r.Body[copy(r.Owner[:], r.Body):]
	}
	if !r.BodyInBucket && len(r.Body) != int(r.Size) {
		return Record{}, fmt.Errorf("a record has %d of %d bytes of its body: %w", len(r.Body), r.Size, storage.ErrDamaged)
	}
	return r, nil
}

// Entry is one copy of a record in the index of its owner.
type Entry struct {
	Size  uint32 // the body's length in bytes
	Share Share  // the shares that the copy counts towards
}

// Shortened reports whether the sender has shortened the life of the envelope.
func (e Entry) Shortened() bool { return e.Share&IsShortened != 0 }

// Encode encodes the entry for DecodeEntry.
func (e Entry) Encode() []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(make([]byte, 0, 6), e.Size), uint16(e.Share))
}

// DecodeEntry decodes the result of Encode, or an entry of version 1 or 2, which has no share.
func DecodeEntry(b []byte) (e Entry, err error) {
	switch len(b) {
	case 6:
		e.Share = Share(binary.BigEndian.Uint16(b[4:]))
	case 4:
	default:
		return e, fmt.Errorf("an entry of %d bytes: %w", len(b), storage.ErrDamaged)
	}
	e.Size = binary.BigEndian.Uint32(b)
	return e, nil
}
