package pages

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/holdmail/holdmail/storage"
)

const (
	headBytes    = 16 // the head of a page
	elementBytes = 16 // the place of a key, in a branch or a leaf
	bucketBytes  = 16 // the head of a bucket, before the page that it may contain

	branchFlag, leafFlag, metaFlag, freelistFlag = 0x01, 0x02, 0x04, 0x10

	// maxRun is how many pages a page with its overflow may have. The largest values of a store are
	// much smaller.
	maxRun = 16 << 20 / Size
)

// page is a branch or a leaf. Its keys are sorted, and all its elements are inside it.
type page struct {
	leaf  bool
	count int
	run   int // pages that it takes
	bytes []byte
}

// Element is a key in a leaf, with a value or a bucket.
type Element struct {
	Key, Value []byte
	Bucket     *Tree // nil for a value
}

// read returns a branch or a leaf.
func (f *File) read(id ID) (p page, err error) {
	b, flags, err := f.readRun(id)
	if err != nil {
		return p, err
	}
	if flags != leafFlag && flags != branchFlag {
		return p, fmt.Errorf("page %d has the wrong type: %w", id, storage.ErrDamaged)
	}
	if p, err = decodePage(b); err != nil {
		return p, fmt.Errorf("page %d: %w", id, err)
	}
	return p, nil
}

// readRun returns a page with its overflow.
func (f *File) readRun(id ID) (b []byte, flags uint16, err error) {
	if id < 2 || id >= f.count {
		return nil, 0, fmt.Errorf("page %d is outside the file: %w", id, storage.ErrDamaged)
	}
	b = make([]byte, Size)
	if err := f.readAt(b, id); err != nil {
		return nil, 0, err
	}
	overflow := ID(binary.LittleEndian.Uint32(b[12:]))
	switch {
	case bytes.Count(b, []byte{0}) == len(b):
		return nil, 0, fmt.Errorf("page %d has only zeros: %w", id, storage.ErrDamaged)
	case ID(binary.LittleEndian.Uint64(b)) != id:
		return nil, 0, fmt.Errorf("page %d has the content of another: %w", id, storage.ErrDamaged)
	case overflow >= maxRun || id+overflow >= f.count:
		return nil, 0, fmt.Errorf("page %d is too long: %w", id, storage.ErrDamaged)
	case overflow > 0:
		b = append(b, make([]byte, overflow*Size)...)
		if id == f.skipped {
			break
		}
		if err := f.readAt(b[Size:], id+1); err != nil {
			return nil, 0, err
		}
	}
	return b, binary.LittleEndian.Uint16(b[8:]), nil
}

func (f *File) readAt(b []byte, id ID) error {
	if _, err := f.r.ReadAt(b, int64(id)*Size); errors.Is(err, io.EOF) {
		return fmt.Errorf("the file ends before page %d: %w", id, storage.ErrDamaged)
	} else if err != nil {
		return fmt.Errorf("reading page %d: %w: %w", id, storage.ErrDamaged, err)
	}
	return nil
}

// decodePage returns the page in b, which may also be inside a value.
func decodePage(b []byte) (p page, err error) {
	if len(b) < headBytes {
		return p, fmt.Errorf("it is too short: %w", storage.ErrDamaged)
	}
	p = page{
		leaf:  binary.LittleEndian.Uint16(b[8:]) == leafFlag,
		count: int(binary.LittleEndian.Uint16(b[10:])),
		run:   len(b) / Size,
		bytes: b,
	}
	if headBytes+p.count*elementBytes > len(b) || !p.leaf && p.count == 0 {
		return p, fmt.Errorf("it has %d keys: %w", p.count, storage.ErrDamaged)
	}
	var before []byte
	for i := range p.count {
		key, _, ok := p.place(i)
		if !ok || i > 0 && bytes.Compare(before, key) >= 0 {
			return p, fmt.Errorf("its key %d is damaged: %w", i, storage.ErrDamaged)
		}
		before = key
	}
	return p, nil
}

// place returns a key and its value; ok is false if they are not inside the page. A branch has no values.
func (p page) place(i int) (key, value []byte, ok bool) {
	start, middle, end := p.bounds(i)
	if start < uint64(headBytes+p.count*elementBytes) || end > uint64(len(p.bytes)) {
		return nil, nil, false
	}
	return p.bytes[start:middle:middle], p.bytes[middle:end:end], true
}

// bounds returns where a key starts in the page, where its value starts, and where that ends.
func (p page) bounds(i int) (start, middle, end uint64) {
	at := headBytes + i*elementBytes
	word := func(n int) uint64 { return uint64(binary.LittleEndian.Uint32(p.bytes[at+4*n:])) }
	start, keyBytes, valueBytes := word(0), word(1), uint64(0)
	if p.leaf {
		start, keyBytes, valueBytes = word(1), word(2), word(3)
	}
	start += uint64(at)
	return start, start + keyBytes, start + keyBytes + valueBytes
}

// hasAllKeys reports whether the first key follows the places of all keys, as bbolt writes it. With a count that is too
// low, the last keys would seem to be removed.
func (p page) hasAllKeys() bool {
	if p.count == 0 {
		first := p.bytes[headBytes:min(len(p.bytes), headBytes+elementBytes)]
		return bytes.Count(first, []byte{0}) == len(first)
	}
	start, _, _ := p.bounds(0)
	return start == uint64(headBytes+p.count*elementBytes)
}

// isPacked reports whether the page has all keys, and each follows the value before it.
func (p page) isPacked() bool {
	for i := 1; i < p.count; i++ {
		_, _, end := p.bounds(i - 1)
		if start, _, _ := p.bounds(i); start != end {
			return false
		}
	}
	return p.hasAllKeys()
}

func (p page) key(i int) []byte {
	key, _, _ := p.place(i)
	return key
}

// child returns the page below an element of a branch.
func (p page) child(i int) ID {
	return ID(binary.LittleEndian.Uint64(p.bytes[headBytes+i*elementBytes+8:]))
}

// element returns an element of a leaf.
func (p page) element(i int) (e Element, err error) {
	e.Key, e.Value, _ = p.place(i)
	if binary.LittleEndian.Uint32(p.bytes[headBytes+i*elementBytes:])&1 == 0 {
		return e, nil
	}
	if len(e.Value) < bucketBytes {
		return e, fmt.Errorf("a bucket of %d bytes: %w", len(e.Value), storage.ErrDamaged)
	}
	e.Bucket = &Tree{root: ID(binary.LittleEndian.Uint64(e.Value)), Sequence: binary.LittleEndian.Uint64(e.Value[8:])}
	if e.Bucket.root == 0 {
		e.Bucket.inline = e.Value[bucketBytes:]
	}
	e.Value = nil
	return e, nil
}
