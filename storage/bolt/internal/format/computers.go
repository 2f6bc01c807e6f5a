package format

import (
	"bytes"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Computers are the totals of the deliveries for each home computer. They are in HeadBucket, which every commit
// writes anyway. The log of the mail has a nil *Computers, which ignores what it should count.
type Computers struct {
	// First is the computer of the deliveries and hooks of older versions, which do not name theirs. It is zero until
	// it is known.
	First storage.Computer
	Held  []computerTotals // a computer without deliveries has no element

	Changed bool // Count or Claim has changed something
}

type computerTotals struct {
	Computer storage.Computer
	storage.Totals
}

// ReadComputers returns the totals in the head.
func ReadComputers(tx *layered.Tx) (*Computers, error) {
	b := tx.Bucket(HeadBucket).Get(ComputersKey)
	c := &Computers{}
	if len(b) == 0 {
		return c, nil
	}
	const entryBytes = len(c.First) + totalsBytes
	if len(b)%entryBytes != len(c.First) {
		return c, fmt.Errorf("the totals of the home computers have %d bytes: %w", len(b), storage.ErrDamaged)
	}
	for b = b[copy(c.First[:], b):]; len(b) > 0; b = b[entryBytes:] {
		t, err := DecodeTotals(b[len(c.First):entryBytes])
		if err != nil {
			return c, err
		}
		c.Held = append(c.Held, computerTotals{storage.Computer(b[:len(c.First)]), t})
	}
	return c, nil
}

// Write puts the totals into the head.
func (c *Computers) Write(tx *layered.Tx) error {
	b := bytes.Clone(c.First[:])
	for _, t := range c.Held {
		b = append(append(b, t.Computer[:]...), EncodeTotals(t.Totals)...)
	}
	return tx.Bucket(HeadBucket).Put(ComputersKey, b)
}

// FirstComputer reads computers.first without decoding the totals.
func FirstComputer(tx *layered.Tx) (c storage.Computer) {
	copy(c[:], tx.Bucket(HeadBucket).Get(ComputersKey))
	return c
}

// named returns the computer that a record or a hook belongs to.
func (c *Computers) named(written storage.Computer) storage.Computer {
	if written == (storage.Computer{}) {
		return c.First
	}
	return written
}

// Of returns the totals of a computer.
func (c *Computers) Of(computer storage.Computer) storage.Totals {
	computer = c.named(computer)
	for _, t := range c.Held {
		if t.Computer == computer {
			return t.Totals
		}
	}
	return storage.Totals{}
}

// Count adds to the totals of a computer.
func (c *Computers) Count(computer storage.Computer, size, deliveries int64) {
	if c == nil {
		return
	}
	computer, c.Changed = c.named(computer), true
	for i := range c.Held {
		t := &c.Held[i]
		if t.Computer != computer {
			continue
		}
		t.Totals = Plus(t.Totals, size, deliveries)
		if t.Messages == 0 {
			c.Held = append(c.Held[:i], c.Held[i+1:]...)
		}
		return
	}
	c.Held = append(c.Held, computerTotals{computer, storage.Totals{Bytes: size, Messages: deliveries}})
}

// Claim makes a computer the first one, unless that is known already.
func (c *Computers) Claim(computer storage.Computer) {
	if c.First != (storage.Computer{}) {
		return
	}
	unnamed := c.Of(storage.Computer{})
	if unnamed.Messages > 0 {
		c.Count(storage.Computer{}, -unnamed.Bytes, -unnamed.Messages)
		c.Count(computer, unnamed.Bytes, unnamed.Messages)
	}
	c.First, c.Changed = computer, true
}
