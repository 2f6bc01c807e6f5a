package bolt

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// computers are the totals of the deliveries for each home computer. They are in headBucket, which every commit
// writes anyway. The log of the mail has a nil *computers, which ignores what it should count.
type computers struct {
	// first is the computer of the deliveries and hooks of older versions, which do not name theirs. It is zero until
	// it is known.
	first storage.Computer
	held  []computerTotals // a computer without deliveries has no element

	changed bool // count or claim has changed something
}

type computerTotals struct {
	computer storage.Computer
	storage.Totals
}

func readComputers(tx *layered.Tx) (*computers, error) {
	b := tx.Bucket(headBucket).Get(computersKey)
	c := &computers{}
	if len(b) == 0 {
		return c, nil
	}
	const entryBytes = len(c.first) + totalsBytes
	if len(b)%entryBytes != len(c.first) {
		return c, fmt.Errorf("the totals of the home computers have %d bytes: %w", len(b), errDamaged)
	}
	for b = b[copy(c.first[:], b):]; len(b) > 0; b = b[entryBytes:] {
		t, err := decodeTotals(b[len(c.first):entryBytes])
		if err != nil {
			return c, err
		}
		c.held = append(c.held, computerTotals{storage.Computer(b[:len(c.first)]), t})
	}
	return c, nil
}

func (c *computers) write(tx *layered.Tx) error {
	b := bytes.Clone(c.first[:])
	for _, t := range c.held {
		b = append(append(b, t.computer[:]...), encodeTotals(t.Totals)...)
	}
	return tx.Bucket(headBucket).Put(computersKey, b)
}

// firstComputer reads computers.first without decoding the totals.
func firstComputer(tx *layered.Tx) (c storage.Computer) {
	copy(c[:], tx.Bucket(headBucket).Get(computersKey))
	return c
}

// named returns the computer that a record or a hook belongs to.
func (c *computers) named(written storage.Computer) storage.Computer {
	if written == (storage.Computer{}) {
		return c.first
	}
	return written
}

// of returns the totals of a computer.
func (c *computers) of(computer storage.Computer) storage.Totals {
	computer = c.named(computer)
	for _, t := range c.held {
		if t.computer == computer {
			return t.Totals
		}
	}
	return storage.Totals{}
}

// count adds to the totals of a computer.
func (c *computers) count(computer storage.Computer, size, deliveries int64) {
	if c == nil {
		return
	}
	computer, c.changed = c.named(computer), true
	for i := range c.held {
		t := &c.held[i]
		if t.computer != computer {
			continue
		}
		t.Totals = plus(t.Totals, size, deliveries)
		if t.Messages == 0 {
			c.held = append(c.held[:i], c.held[i+1:]...)
		}
		return
	}
	c.held = append(c.held, computerTotals{computer, storage.Totals{Bytes: size, Messages: deliveries}})
}

// claim makes a computer the first one, unless that is known already.
func (c *computers) claim(computer storage.Computer) {
	if c.first != (storage.Computer{}) {
		return
	}
	unnamed := c.of(storage.Computer{})
	if unnamed.Messages > 0 {
		c.count(storage.Computer{}, -unnamed.Bytes, -unnamed.Messages)
		c.count(computer, unnamed.Bytes, unnamed.Messages)
	}
	c.first, c.changed = computer, true
}

// recountComputers compares the totals of each home computer with its deliveries.
func (l *recordLog) recountComputers() error {
	counted := &computers{first: l.computers.first}
	err := l.records.ForEach(func(k, v []byte) error {
		if v == nil || k[0] >= expiryMark {
			return nil
		}
		r, err := decodeRecord(v, l.oldTTLMillis)
		if err == nil {
			counted.count(r.computer, r.countedBytes(), 1)
		}
		return err
	})
	if err != nil || len(counted.held) != len(l.computers.held) {
		return errors.Join(err, errComputers)
	}
	for _, t := range counted.held {
		if l.computers.of(t.computer) != t.Totals {
			return errComputers
		}
	}
	return nil
}

var errComputers = fmt.Errorf("the totals of the home computers are wrong: %w", errDamaged)
