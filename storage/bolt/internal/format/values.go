package format

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/challenge"
)

// EncodeRow returns a checksum of the key and the value, followed by the value.
func EncodeRow(key, value []byte) []byte {
	b := make([]byte, 0, 4+len(value))
	return append(binary.BigEndian.AppendUint32(b, Checksum(key)^Checksum(value)), value...)
}

// ErrRow means that a row is damaged.
var ErrRow = fmt.Errorf("a row does not match its checksum: %w", storage.ErrDamaged)

// DecodeRow returns the value in b, which EncodeRow has made, or nil if b is nil.
func DecodeRow(key, b []byte) ([]byte, error) {
	switch {
	case b == nil:
		return nil, nil
	case len(b) <= 4 || binary.BigEndian.Uint32(b) != Checksum(key)^Checksum(b[4:]):
		return nil, ErrRow
	}
	return b[4:], nil
}

func checkRow(key, b []byte) error {
	if value, _ := DecodeRow(key, b); value == nil {
		return ErrRow
	}
	return nil
}

// OwnerRecord says when an owner removed mail, in the store's age.
type OwnerRecord struct {
	First, Last time.Duration
	From        Share // source of the mail that was removed first
}

const ownerBytes = 8 + 8 + 2

// Encode encodes the record for DecodeOwner.
func (o OwnerRecord) Encode(key []byte) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, ownerBytes+SumBytes), uint64(o.First.Milliseconds()))
	b = binary.BigEndian.AppendUint64(b, uint64(o.Last.Milliseconds()))
	return WithSum(key, binary.BigEndian.AppendUint16(b, uint16(o.From)))
}

// DecodeOwner decodes the result of Encode; ok is false if it is missing or damaged.
func DecodeOwner(key, b []byte) (o OwnerRecord, ok bool) {
	if b == nil || checkOwner(key, b) != nil {
		return o, false
	}
	return OwnerRecord{Millis(b), Millis(b[8:]), Share(binary.BigEndian.Uint16(b[16:]))}, true
}

func checkOwner(key, b []byte) error {
	_, err := sizedValue(key, b, ownerBytes)
	return err
}

// CheckRegistration returns an error if a registered hook is damaged.
func CheckRegistration(hook, computer []byte) error {
	if len(hook) != len(storage.Hook{}) {
		return fmt.Errorf("a registered hook of %d bytes: %w", len(hook), storage.ErrDamaged)
	}
	if len(computer) == 0 { // an older version did not know the computer
		return nil
	}
	_, err := sizedValue(hook, computer, len(storage.Computer{}))
	return err
}

// EncodeChallenge returns the TTL and the text of a challenge, with a checksum.
func EncodeChallenge(key []byte, c challenge.Saved) []byte {
	return WithSum(key, append(binary.BigEndian.AppendUint64(nil, uint64(c.TTL.Milliseconds())), c.Text...))
}

// DecodeChallenge decodes the result of EncodeChallenge. Versions before 8 wrote keys of four bytes, and no checksum.
func DecodeChallenge(key, b []byte) (c challenge.Saved, err error) {
	if len(key) != 4 {
		b, err = withoutSum(key, b)
	}
	if err != nil || len(b) < 8 {
		return c, fmt.Errorf("a challenge: %w", ErrSum)
	}
	return challenge.Saved{Text: string(b[8:]), TTL: Millis(b)}, nil
}
