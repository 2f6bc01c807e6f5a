package pages

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
)

// Copies has the pages of a mapped file that bbolt will read when it makes some changes. With them, the changes can be
// made even if the disk has damaged these pages meanwhile. The zero value has none.
type Copies struct {
	pages map[ID][]byte
}

// maxCopies limits the memory of Copies to 2 MiB.
const maxCopies = 512

var errTooMany = errors.New("too many pages to copy")

// Len returns the number of pages.
func (c *Copies) Len() int { return len(c.pages) }

// AddPath copies the pages that lead to a key. For a key that is to be removed, it also copies the page before and the
// page behind each of them, because bbolt may join them. After an error, some are missing.
func (c *Copies) AddPath(file []byte, root ID, key []byte, isRemoved bool) error {
	id, before, behind := root, ID(0), ID(0)
	for range maxDepth {
		p, err := c.add(file, id)
		if err != nil {
			return err
		}
		if isRemoved {
			left, errLeft := c.add(file, before)
			right, errRight := c.add(file, behind)
			if err := errors.Join(errLeft, errRight); err != nil {
				return err
			}
			before, behind = p.beside(key, left, right)
		}
		if p.leaf {
			return nil
		}
		id = p.child(p.search(key))
	}
	return errCircle(id)
}

// beside returns the pages before and behind the one that a branch has for a key. left and right are beside the branch.
func (p page) beside(key []byte, left, right page) (before, behind ID) {
	if p.leaf {
		return 0, 0
	}
	i := p.search(key)
	if i > 0 {
		before = p.child(i - 1)
	} else if left.count > 0 && !left.leaf {
		before = left.child(left.count - 1)
	}
	if i+1 < p.count {
		behind = p.child(i + 1)
	} else if right.count > 0 && !right.leaf {
		behind = right.child(0)
	}
	return before, behind
}

// AddRoot copies the first page of a bucket, which bbolt writes anew with its sequence.
func (c *Copies) AddRoot(file []byte, root ID) error {
	_, err := c.add(file, root)
	return err
}

// add copies a page with its overflow, unless id is 0.
func (c *Copies) add(file []byte, id ID) (p page, err error) {
	if id == 0 {
		return p, nil
	}
	if p, err = mapped(file, id); err != nil {
		return p, err
	}
	return p, c.addBytes(id, p.bytes)
}

// AddToFree copies what bbolt reads when it deletes the bucket with this root. It returns an error unless that is a
// single leaf without buckets.
func (c *Copies) AddToFree(file []byte, root ID) error {
	p, err := mapped(file, root)
	if err != nil {
		return err
	}
	isPlain := p.leaf
	for i := range p.count {
		isPlain = isPlain && binary.LittleEndian.Uint32(p.bytes[headBytes+i*elementBytes:])&1 == 0
	}
	if !isPlain {
		return errTooMany
	}
	return c.addBytes(root, p.bytes[:(headBytes+p.count*elementBytes+Size-1)/Size*Size])
}

func (c *Copies) addBytes(id ID, run []byte) error {
	if c.pages == nil {
		c.pages = map[ID][]byte{}
	}
	for ; len(run) >= Size; id, run = id+1, run[Size:] {
		switch {
		case c.pages[id] != nil:
		case len(c.pages) == maxCopies:
			return errTooMany
		default:
			c.pages[id] = bytes.Clone(run[:Size])
		}
	}
	return nil
}

// PutBack writes each copy whose page has changed or cannot be read, and returns how many these were. No commit may have
// freed the pages since they were copied.
func (c *Copies) PutBack(f *os.File) (repaired int, err error) {
	if c.Len() == 0 {
		return 0, nil
	}
	now := make([]byte, Size)
	for id, copied := range c.pages {
		if _, err := f.ReadAt(now, int64(id)*Size); err == nil && bytes.Equal(now, copied) {
			continue
		}
		if _, err := f.WriteAt(copied, int64(id)*Size); err != nil {
			return repaired, fmt.Errorf("repairing page %d: %w", id, err)
		}
		repaired++
	}
	return repaired, nil
}
