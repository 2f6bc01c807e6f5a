package format

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/holdmail/holdmail/storage"
)

// noteSummed is set in the length of a note that ends with a checksum. It has two bits, so that one changed bit cannot
// hide the checksum.
const noteSummed = 3 << 30

// EncodeNote returns the length of a note, the note, and its room to grow. The note of an older record gets no checksum,
// because it has no room for one.
func EncodeNote(key, note []byte, r Record) []byte {
	b := make([]byte, 4+r.NoteRoomBytes, 4+r.NoteRoomBytes+SumBytes)
	copy(b[4:], note)
	if !r.HasHeadSum {
		binary.BigEndian.PutUint32(b, uint32(len(note)))
		return b
	}
	binary.BigEndian.PutUint32(b, uint32(len(note))|noteSummed)
	return WithSum(key, b)
}

// parseNote returns the note in b, which EncodeNote has made, and how long it may become.
func parseNote(key, b []byte) (note []byte, room int, err error) {
	if len(key) != 8 || len(b) <= 4 {
		return nil, 0, fmt.Errorf("a note of %d bytes: %w", len(b), storage.ErrDamaged)
	}
	size := binary.BigEndian.Uint32(b)
	if size&noteSummed == noteSummed {
		size &^= noteSummed
		b, err = withoutSum(key, b)
	}
	if err != nil || int64(size) > int64(len(b))-4 {
		return nil, 0, ErrSum
	}
	return b[4:][:size], len(b) - 4, nil
}

// DecodeNote returns a copy of the note in b, if it is whole and has the room that the record says.
func DecodeNote(key, b []byte, r Record) (note []byte, ok bool) {
	if b == nil {
		return nil, false
	}
	note, room, err := parseNote(key, b)
	if err != nil || room != int(r.NoteRoomBytes) {
		return nil, false
	}
	return bytes.Clone(note), true
}

// CheckNote returns an error if a stored note is damaged.
func CheckNote(key, b []byte) error {
	_, _, err := parseNote(key, b)
	return err
}
