//go:build slow

package faultdisk

import (
	"math/rand/v2"
	"slices"
)

// Cutter makes what power cuts would have left on a recorded disk.
type Cutter struct {
	record  []diskWrite
	durable Content // as of the last flush before the cut
	next    int     // the first entry of record that is not in durable
}

// NewCutter returns a Cutter for what d has recorded so far.
func NewCutter(d *Recorded) *Cutter {
	d.mu.Lock()
	defer d.mu.Unlock()
	return &Cutter{record: slices.Clone(d.record), durable: slices.Clone(d.first)}
}

// End returns the last position of the record.
func (c *Cutter) End() int { return len(c.record) }

// Moments returns n positions between two others of the record, in ascending order. Every second one is just
// before a flush, where the disk can lose most.
func (c *Cutter) Moments(rnd *rand.Rand, n, from, to int) []int {
	at := make([]int, n)
	for i := range at {
		at[i] = from + rnd.IntN(to-from+1)
		for i%2 == 0 && at[i] < to && !c.record[at[i]].isFlush() {
			at[i]++
		}
	}
	slices.Sort(at)
	return at
}

// Cut returns the content of the disk after a power cut at a position of the record. The disk has all
// that was written before the last flush, and some sectors of what was written since. The position
// must not be lower than in the last call.
func (c *Cutter) Cut(at int, rnd *rand.Rand) Content {
	for i := at - 1; i >= c.next; i-- {
		if c.record[i].isFlush() {
			for _, w := range c.record[c.next:i] {
				c.durable.write(w.data, w.at)
			}
			c.next = i + 1
			break
		}
	}
	content := slices.Clone(c.durable)
	share := []float64{0, 0.1, 0.5, 0.9, 1}[rnd.IntN(5)]
	for _, w := range c.record[c.next:at] {
		w.writeSome(content, func() bool { return rnd.Float64() < share })
	}
	return content
}

const (
	sectorBytes     = 512  // what a disk writes as a whole or not at all
	superblockBytes = 4096 // at the start of the disk; without a whole one ext4 cannot be mounted
)

// writeSome writes the sectors that survive.
func (w diskWrite) writeSome(content Content, survives func() bool) {
	for done := 0; done < len(w.data); {
		at := w.at + int64(done)
		size := min(max(sectorBytes, superblockBytes-int(at)), len(w.data)-done)
		if survives() {
			content.write(w.data[done:done+size], at)
		}
		done += size
	}
}

func (w diskWrite) isFlush() bool { return w.data == nil }
