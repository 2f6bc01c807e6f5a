// Package ids makes ids that contain a sequence number. An engine can therefore find the
// position of a message or a delivery from its id alone, even after it was removed.
//
// It stores no ids. It knows recipients only by their hashes.
package ids

import (
	"crypto/sha256"
	"encoding/binary"
	"uuid"
)

const (
	// SecretBytes is the size of a store's secret.
	SecretBytes = 32
	// Last is the largest sequence number that an id can contain.
	Last = 1<<60 - 1
)

const tagBits = 1<<62 - 1

// Owner identifies a mailbox: the SHA-256 of its recipient's name.
type Owner = [sha256.Size]byte

// Namer makes the ids of one store's messages. An id looks like a random version 4 UUID
// (RFC 9562 §5.4), so that senders cannot compare ids to learn how much mail came in
// between.
//
// An id consists of a tag, which authenticates the sequence number, and the sequence
// number itself, masked by a value derived from the tag. Both depend on the store's
// secret and on the owner.
type Namer struct{ Secret [SecretBytes]byte }

// ID returns the id of the owner's message with this sequence number, from 1 to Last.
func (n Namer) ID(o Owner, sequence uint64) string {
	tag := n.tag(o, sequence)
	masked := sequence ^ n.mask(o, tag)
	var u uuid.UUID
	binary.BigEndian.PutUint64(u[:8], masked>>12<<16|0x4000|masked&0xfff)
	binary.BigEndian.PutUint64(u[8:], 1<<63|tag)
	return u.String()
}

// Sequence returns the sequence number in an id; ok is false for any text that is not an
// id of this owner.
func (n Namer) Sequence(o Owner, id string) (sequence uint64, ok bool) {
	u, err := uuid.Parse(id)
	isVersion4 := u[6]>>4 == 4 && u[8]>>6 == 0b10 // with the variant of RFC 9562
	if err != nil || u.String() != id || !isVersion4 {
		return 0, false
	}
	first, tag := binary.BigEndian.Uint64(u[:8]), binary.BigEndian.Uint64(u[8:])&tagBits
	masked := first>>16<<12 | first&0xfff
	sequence = masked ^ n.mask(o, tag)
	return sequence, n.tag(o, sequence) == tag
}

func (n Namer) tag(o Owner, sequence uint64) uint64 { return n.mac('t', o, sequence) & tagBits }

func (n Namer) mask(o Owner, tag uint64) uint64 { return n.mac('m', o, tag) & Last }

// mac returns the first eight bytes of a keyed hash. All its inputs have the same length,
// so it is safe to put the key before the rest.
func (n Namer) mac(use byte, o Owner, v uint64) uint64 {
	var in [SecretBytes + 1 + len(o) + 8]byte
	b := append(in[:0], n.Secret[:]...)
	b = append(append(b, use), o[:]...)
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(b, v))
	return binary.BigEndian.Uint64(sum[:])
}
