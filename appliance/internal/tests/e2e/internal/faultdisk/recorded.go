//go:build slow

package faultdisk

import (
	"slices"
	"sync"
	"testing"
)

// Recorded is a disk that records what is written to it, and when the system
// flushes its cache. From this record a test makes what a power cut would have left
// at any moment. The disk is a FUSE file under a loop device.
type Recorded struct {
	Dir string // where the disk is mounted

	first Content // before the first write

	mu      sync.Mutex // guards the rest
	content Content
	record  []diskWrite
	written int // bytes in record
}

// diskWrite is one write, or a flush if it has no data.
type diskWrite struct {
	at   int64
	data []byte
}

// NewRecorded mounts a disk with a new ext4. Both exist until the test ends.
func NewRecorded(t testing.TB) *Recorded {
	t.Helper()
	content := newExt4(t)
	d := &Recorded{first: content, content: slices.Clone(content)}
	d.Dir = mountDevice(t, d, content.size())
	return d
}

// Now returns the number of writes and flushes so far.
func (d *Recorded) Now() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.record)
}

// Written returns how many bytes were written.
func (d *Recorded) Written() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.written
}

func (d *Recorded) read(to []byte, at int64) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.content.read(to, at)
}

func (d *Recorded) write(data []byte, at int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.content.write(data, at)
	d.record = append(d.record, diskWrite{at, slices.Clone(data)})
	d.written += len(data)
}

func (d *Recorded) flush() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.record = append(d.record, diskWrite{})
}
