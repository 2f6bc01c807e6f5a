package bolt

import (
	"encoding/binary"
	"fmt"
)

// entry is one copy of a record in the index of its owner.
type entry struct {
	size  uint32 // of the body, in bytes
	share share  // that the copy counts towards
}

func (e entry) shortened() bool { return e.share&isShortened != 0 }

func (e entry) encode() []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(make([]byte, 0, 6), e.size), uint16(e.share))
}

// decodeEntry decodes the result of encode, or an entry of version 1 or 2, which has no share.
func decodeEntry(b []byte) (e entry, err error) {
	switch len(b) {
	case 6:
		e.share = share(binary.BigEndian.Uint16(b[4:]))
	case 4:
	default:
		return e, fmt.Errorf("an entry of %d bytes: %w", len(b), errDamaged)
	}
	e.size = binary.BigEndian.Uint32(b)
	return e, nil
}
