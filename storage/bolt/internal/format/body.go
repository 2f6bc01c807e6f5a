package format

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/holdmail/holdmail/storage"
)

const (
	// InlineBytes is the largest body that is kept inside its record. A larger body
	// there would be rewritten whenever a neighbour changes.
	InlineBytes = 2 << 10

	// PieceBytes is the size of the values into which a large body is divided. Two
	// of them, with what bbolt adds, fill exactly sixteen pages. The body is
	// therefore written once, needs no long run of free pages, and can be read in
	// small steps.
	PieceBytes = 8*4096 - 8 - 16 - 2
)

// SharersKey has the owners of a shared body, end to end. It is longer than the key of a piece.
var SharersKey = []byte("sharers")

// PieceKey returns the key of a piece in the bucket of its body.
func PieceKey(n int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(n)) }

// ErrBody means that a body does not match its record.
var ErrBody = fmt.Errorf("a body is not what was deposited: %w", storage.ErrDamaged)

// BodyCheck checks the pieces of a record's body, in their order.
//
// Versions 1 and 2 wrote no checksum. What a damaged disk returns for their bodies is most
// often zeros, and neither an envelope nor a sealed delivery contains that many zeros.
type BodyCheck struct {
	Record Record
	sum    uint32
	zeros  bool
}

// Add takes the next piece. It returns nil, so that it can be passed to a loop over the pieces.
func (c *BodyCheck) Add(piece []byte) error {
	if c.Record.HasChecksum {
		c.sum = crc32.Update(c.sum, Castagnoli, piece)
	} else if bytes.Contains(piece, make([]byte, 64)) {
		c.zeros = true
	}
	return nil
}

// Err returns ErrBody if the pieces are not the body that was deposited.
func (c *BodyCheck) Err() error {
	if c.zeros || c.Record.Damaged || c.Record.HasChecksum && c.sum != c.Record.Checksum {
		return ErrBody
	}
	return nil
}

// CheckBody returns ErrBody if body is not the one that was deposited.
func CheckBody(r Record, body []byte) error {
	c := BodyCheck{Record: r}
	c.Add(body)
	return c.Err()
}
