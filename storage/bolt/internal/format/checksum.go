package format

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/holdmail/holdmail/storage"
)

// Castagnoli is the table of all checksums, which are CRC-32C.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the checksum of some bytes.
func Checksum(body []byte) uint32 { return crc32.Checksum(body, Castagnoli) }

// SumBytes is the length of a checksum.
const SumBytes = 4

// ErrSum means that a value does not match its checksum.
var ErrSum = fmt.Errorf("it does not match its checksum: %w", storage.ErrDamaged)

func sumOf(key, value []byte) uint32 { return crc32.Update(Checksum(key), Castagnoli, value) }

// WithSum appends to a value the checksum of its key and itself.
func WithSum(key, value []byte) []byte {
	return binary.BigEndian.AppendUint32(value, sumOf(key, value))
}

// withoutSum returns the value in b, which WithSum has made.
func withoutSum(key, b []byte) ([]byte, error) {
	n := len(b) - SumBytes
	if n < 0 || binary.BigEndian.Uint32(b[n:]) != sumOf(key, b[:n]) {
		return nil, ErrSum
	}
	return b[:n], nil
}

// sizedValue is withoutSum for a value of a known size, which lacks the checksum if a version before 8 wrote it.
func sizedValue(key, b []byte, size int) ([]byte, error) {
	switch len(b) {
	case size:
		return b, nil
	case size + SumBytes:
		return withoutSum(key, b)
	}
	return nil, fmt.Errorf("it has %d bytes: %w", len(b), storage.ErrDamaged)
}
