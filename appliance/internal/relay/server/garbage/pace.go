package garbage

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"time"
)

const (
	usualPercent = 100 // Go's default for GOGC

	// A relay is busy if it allocates busyRate bytes a second. Its heap may then grow by busyGarbage bytes between two
	// collections, even if the heap more than doubles.
	busyRate    = 16 << 20
	busyGarbage = 12 << 20

	smallestHeap = 4 << 20 // that Go collects with usualPercent
)

// Pace makes collections rarer while the relay is busy, until ctx ends. Its heap is so small that Go would
// collect it after every few commits. If GOGC is set, or the program has set another value, that stays.
func Pace(ctx context.Context) {
	if was := debug.SetGCPercent(usualPercent); was != usualPercent || os.Getenv("GOGC") != "" {
		debug.SetGCPercent(was)
		return
	}
	defer debug.SetGCPercent(usualPercent)
	for percent := usualPercent; ; {
		before, start := readHeap(), time.Now()
		select {
		case <-ctx.Done():
			return
		case <-nextCollection():
		}
		if next := percentAfter(before, readHeap(), time.Since(start)); next != percent {
			percent = next
			debug.SetGCPercent(percent)
		}
	}
}

// nextCollection returns a channel that is closed after the next collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(done chan struct{}) { close(done) }, done)
	return done
}

// percentAfter returns the value for GOGC, from the heap at two collections and the time between them. A collection after
// very little garbage was a forced one, and says nothing about the rate.
func percentAfter(before, after heap, between time.Duration) int {
	allocated := after.allocated - before.allocated
	if allocated < smallestHeap/4 || float64(allocated) < busyRate*between.Seconds() {
		return usualPercent
	}
	return max(usualPercent, int(100*busyGarbage/max(after.live, smallestHeap)))
}
