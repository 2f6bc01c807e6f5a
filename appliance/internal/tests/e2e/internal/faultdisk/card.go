//go:build slow

package faultdisk

import (
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The speed of a Card. Class A1 promises 1,500 random reads, 500 random writes and 10 MB of sequential writes a second.
const (
	ReadTime           = time.Second / 1500
	ScatteredWriteTime = 2 * time.Millisecond
	BytesPerSecond     = 10_000_000
)

// Counts is what a Card has been asked to do.
type Counts struct {
	Scattered int64 // A write is scattered if it follows a flush, or does not begin where the last one ended.
	Bytes     int64
	Flushes   int64 // A flush counts only if something was written since the last one.
	Reads     int64 // Each request counts, whatever its size.
}

// Add adds other to c.
func (c *Counts) Add(other Counts) {
	c.Scattered += other.Scattered
	c.Bytes += other.Bytes
	c.Flushes += other.Flushes
	c.Reads += other.Reads
}

// Card is a model of the slowest SD card of class A1. It serves one request at a time. A write takes the time for its
// bytes, and ScatteredWriteTime more if it is scattered. A read takes ReadTime, and a flush no time.
//
// A Card is slow only during Measure, so that a test can fill it quickly.
type Card struct {
	Dir string // The disk is mounted here.

	mu        sync.Mutex // guards the rest, and is held for the time of a request
	content   Content
	slow      bool
	counts    Counts
	unflushed bool
	end       int64         // The last write ended here.
	overslept time.Duration // A timer may be a millisecond late, so the next request is shorter by this much.
}

// NewCard mounts a Card with a new ext4. Both exist until the test ends.
func NewCard(t testing.TB) *Card {
	t.Helper()
	c := &Card{content: newExt4(t)}
	c.Dir = mountDevice(t, c, c.content.size())
	return c
}

// Measure runs work while the card is slow, and returns what the card has got meanwhile. It first syncs the file system,
// so that earlier writes do not count.
func (c *Card) Measure(t testing.TB, work func()) Counts {
	t.Helper()
	dir, err := os.Open(c.Dir)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if err := unix.Syncfs(int(dir.Fd())); err != nil {
		t.Fatalf("syncing %s: %v", c.Dir, err)
	}
	c.restart(true)
	work()
	return c.restart(false)
}

// restart sets the speed, and returns the counts since the last restart.
func (c *Card) restart(slow bool) Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.counts
	c.slow, c.counts, c.overslept = slow, Counts{}, 0
	return counts
}

func (c *Card) read(to []byte, at int64) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.wait(time.Now(), ReadTime)
	c.counts.Reads++
	return c.content.read(to, at)
}

func (c *Card) write(data []byte, at int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	start, size := time.Now(), int64(len(data))
	takes := time.Duration(size) * time.Second / BytesPerSecond
	if !c.unflushed || at != c.end {
		c.counts.Scattered++
		takes += ScatteredWriteTime
	}
	c.counts.Bytes += size
	c.unflushed, c.end = true, at+size
	c.content.write(data, at)
	c.wait(start, takes)
}

// wait returns when a request has taken its time.
func (c *Card) wait(start time.Time, takes time.Duration) {
	if c.slow {
		done := start.Add(takes - c.overslept)
		time.Sleep(time.Until(done))
		c.overslept = time.Since(done)
	}
}

func (c *Card) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unflushed {
		c.counts.Flushes++
	}
	c.unflushed = false
}
