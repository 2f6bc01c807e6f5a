//go:build slow && load

package e2e

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	lineChunkBytes = 16 << 10
	// lineBuffer is for how long the bytes of a connection may wait for the line before their sender must wait.
	lineBuffer = 60 * time.Millisecond
)

// shapedLine is a TCP proxy with a rate for each direction, which its connections share, and a delay. A new connection takes
// one round trip. The line has no slow start and no loss.
type shapedLine struct {
	URL      string // of its near end
	up, down lineDirection
	listener net.Listener
}

// lineDirection is one direction of a shapedLine.
type lineDirection struct {
	bitsPerSecond int64
	delay         time.Duration
	bytes         atomic.Int64 // of TCP's payload so far

	mu   sync.Mutex // guards free
	free time.Time  // when the last byte so far has left
}

// newShapedLine returns a line that carries nothing until leadTo is called, so that a relay can be told its URL.
func newShapedLine(t testing.TB, upBitsPerSecond, downBitsPerSecond int64, roundTrip time.Duration) *shapedLine {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return &shapedLine{
		URL: "http://" + listener.Addr().String(), listener: listener,
		up:   lineDirection{bitsPerSecond: upBitsPerSecond, delay: roundTrip / 2},
		down: lineDirection{bitsPerSecond: downBitsPerSecond, delay: roundTrip / 2},
	}
}

// leadTo connects the far end to a relay until the test ends.
func (l *shapedLine) leadTo(t testing.TB, r *relay) {
	var running sync.WaitGroup
	ctx, address := t.Context(), "127.0.0.1:"+r.port()
	t.Cleanup(func() {
		l.listener.Close()
		running.Wait()
	})
	running.Go(func() {
		for {
			near, err := l.listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { l.connect(ctx, near.(*net.TCPConn), address) })
		}
	})
}

func (l *shapedLine) connect(ctx context.Context, near *net.TCPConn, address string) {
	defer near.Close()
	time.Sleep(l.up.delay + l.down.delay)
	far, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer far.Close()
	defer context.AfterFunc(ctx, func() {
		near.Close()
		far.Close()
	})()
	var back sync.WaitGroup
	defer back.Wait()
	back.Go(func() { l.down.carry(far.(*net.TCPConn), near) })
	l.up.carry(near, far.(*net.TCPConn))
}

// carry copies one direction of a connection to its end.
func (d *lineDirection) carry(from, to *net.TCPConn) {
	type chunk struct {
		content []byte
		arrival time.Time
	}
	chunks := make(chan chunk, 1024)
	go func() {
		defer close(chunks)
		for {
			buf := make([]byte, lineChunkBytes)
			n, err := from.Read(buf)
			left := d.reserve(n)
			chunks <- chunk{buf[:n], left.Add(d.delay)}
			if err != nil {
				return
			}
			time.Sleep(time.Until(left) - lineBuffer)
		}
	}()
	for c := range chunks {
		time.Sleep(time.Until(c.arrival))
		if _, err := to.Write(c.content); err != nil {
			from.CloseRead()
		}
	}
	to.CloseWrite()
}

// reserve counts n bytes, and returns when the last of them leaves.
func (d *lineDirection) reserve(n int) time.Time {
	d.bytes.Add(int64(n))
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := time.Now(); d.free.Before(now) {
		d.free = now
	}
	d.free = d.free.Add(time.Duration(8*n) * time.Second / time.Duration(d.bitsPerSecond))
	return d.free
}
