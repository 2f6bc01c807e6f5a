package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

const (
	// inlineBytes is the largest body that is kept inside its record. A larger body
	// there would be rewritten whenever a neighbour changes.
	inlineBytes = 2 << 10

	// pieceBytes is the size of the values into which a large body is divided. Two
	// of them, with what bbolt adds, fill exactly sixteen pages. The body is
	// therefore written once, needs no long run of free pages, and can be read in
	// small steps.
	pieceBytes = 8*4096 - 8 - 16 - 2
)

var sharersKey = []byte("sharers") // longer than the key of a piece; the owners, end to end

func pieceKey(n int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(n)) }

// putBody writes a large or shared body and its owners into a bucket of its own.
func (l *recordLog) putBody(key []byte, owners []owner, body []byte) error {
	b, err := l.records.CreateBucket(bodyKey(key))
	if err != nil {
		return fmt.Errorf("creating the bucket of a body: %w", err)
	}
	n := 0
	for piece := range slices.Chunk(body, pieceBytes) {
		if err := b.Put(pieceKey(n), piece); err != nil {
			return err
		}
		n++
	}
	if len(owners) == 1 {
		return nil
	}
	all := make([]byte, 0, len(owners)*len(owner{}))
	for _, o := range owners {
		all = append(all, o[:]...)
	}
	return b.Put(sharersKey, all)
}

// ownersOf returns all owners that the record had when it was added. Some may have removed
// their copies since.
func (l *recordLog) ownersOf(key []byte, r record) ([]owner, error) {
	if !r.shared {
		return []owner{r.owner}, nil
	}
	b := l.records.Bucket(bodyKey(key))
	if !b.Exists() {
		return nil, errNoBody
	}
	var owners []owner
	for o := range slices.Chunk(b.Get(sharersKey), len(owner{})) {
		owners = append(owners, owner(o))
	}
	return owners, nil
}

// body returns a copy of a record's body. It returns an error if the body is damaged.
func (l *recordLog) body(key []byte, r record) ([]byte, error) {
	if !r.bodyInBucket {
		return append(make([]byte, 0, len(r.body)), r.body...), checkBody(r, r.body)
	}
	b := l.records.Bucket(bodyKey(key))
	if !b.Exists() {
		return nil, errNoBody
	}
	// Check the last piece before allocating memory for a size that may be damaged.
	size := int(r.size)
	last := max(size-1, 0) / pieceBytes
	if len(b.Get(pieceKey(last))) != size-last*pieceBytes {
		return nil, fmt.Errorf("a body of %d bytes without its last piece: %w", size, errDamaged)
	}
	body := make([]byte, 0, size)
	for n := range last + 1 {
		body = append(body, b.Get(pieceKey(n))...)
	}
	if len(body) != size {
		return nil, fmt.Errorf("a body has %d of %d bytes: %w", len(body), size, errDamaged)
	}
	return body, checkBody(r, body)
}

// largeBody reads a message's body piece by piece, each in a transaction of its
// own, so that no transaction is open while the caller's writer is busy.
type largeBody struct {
	store  *Store
	key    []byte
	record record
	id     string // the message's id
}

// WriteTo writes the body to w. It reads the body twice, so that it can return
// storage.ErrDamaged before it has written anything. If the message is removed before the
// last piece was read, it returns storage.ErrGone and may have written a part.
func (b largeBody) WriteTo(w io.Writer) (written int64, err error) {
	buf := b.store.buffers.Get().(*[pieceBytes]byte)
	defer b.store.buffers.Put(buf)
	defer func() {
		if errors.Is(err, errDamaged) {
			b.store.damaged("message "+b.id, err)
		}
	}()
	check := bodyCheck{record: b.record}
	if err := b.each(buf, check.add); err != nil {
		return 0, err
	}
	if err := check.err(); err != nil {
		return 0, err
	}
	err = b.each(buf, func(piece []byte) error {
		n, err := w.Write(piece)
		written += int64(n)
		return err
	})
	return written, err
}

// each calls fn for each piece of the body. The piece is in buf.
func (b largeBody) each(buf *[pieceBytes]byte, fn func(piece []byte) error) error {
	for n, read := 0, 0; read < int(b.record.size); n++ {
		piece, err := b.read(n, buf)
		if err != nil {
			return err
		}
		read += len(piece)
		if err := fn(piece); err != nil {
			return err
		}
	}
	return nil
}

func (b largeBody) read(n int, buf *[pieceBytes]byte) (piece []byte, err error) {
	err = b.store.view(func(tx *layered.Tx) error {
		log := treeOf(tx, logBucket)
		body := log.Bucket(bodyKey(b.key))
		if !body.Exists() && log.Get(b.key) != nil {
			return errNoBody
		}
		if !body.Exists() {
			return fmt.Errorf("reading a body: %w", storage.ErrGone)
		}
		v := body.Get(pieceKey(n))
		if len(v) == 0 {
			return fmt.Errorf("a body without its piece %d: %w", n, errDamaged)
		}
		piece = buf[:copy(buf[:], v)]
		return nil
	})
	return piece, err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(body []byte) uint32 { return crc32.Checksum(body, castagnoli) }

// sumBytes is the length of a checksum.
const sumBytes = 4

var errSum = fmt.Errorf("it does not match its checksum: %w", errDamaged)

func sumOf(key, value []byte) uint32 { return crc32.Update(checksum(key), castagnoli, value) }

// withSum appends to a value the checksum of its key and itself.
func withSum(key, value []byte) []byte {
	return binary.BigEndian.AppendUint32(value, sumOf(key, value))
}

// withoutSum returns the value in b, which withSum has made.
func withoutSum(key, b []byte) ([]byte, error) {
	n := len(b) - sumBytes
	if n < 0 || binary.BigEndian.Uint32(b[n:]) != sumOf(key, b[:n]) {
		return nil, errSum
	}
	return b[:n], nil
}

// sizedValue is withoutSum for a value of a known size, which lacks the checksum if a version before 8 wrote it.
func sizedValue(key, b []byte, size int) ([]byte, error) {
	switch len(b) {
	case size:
		return b, nil
	case size + sumBytes:
		return withoutSum(key, b)
	}
	return nil, fmt.Errorf("it has %d bytes: %w", len(b), errDamaged)
}

var errBody = fmt.Errorf("a body is not what was deposited: %w", errDamaged)

// bodyCheck checks the pieces of a record's body, in their order.
//
// Versions 1 and 2 wrote no checksum. What a damaged disk returns for their bodies is most
// often zeros, and neither an envelope nor a sealed delivery contains that many zeros.
type bodyCheck struct {
	record record
	sum    uint32
	zeros  bool
}

func (c *bodyCheck) add(piece []byte) error {
	if c.record.hasChecksum {
		c.sum = crc32.Update(c.sum, castagnoli, piece)
	} else if bytes.Contains(piece, make([]byte, 64)) {
		c.zeros = true
	}
	return nil
}

// err returns errBody if the pieces are not the body that was deposited.
func (c *bodyCheck) err() error {
	if c.zeros || c.record.damaged || c.record.hasChecksum && c.sum != c.record.checksum {
		return errBody
	}
	return nil
}

// checkBody returns errBody if body is not the one that was deposited.
func checkBody(r record, body []byte) error {
	c := bodyCheck{record: r}
	c.add(body)
	return c.err()
}
