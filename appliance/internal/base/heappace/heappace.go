// Package heappace tells the garbage collector how much garbage a command may gather.
package heappace

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// smallestHeap is the size that Go collects with 100 percent, in bytes. It scales with the percentage.
const smallestHeap = 4 << 20

// Pace lets the heap grow by a share of the live memory, and by some bytes more. With a share alone, Go would collect a small
// heap all the time, or else multiply the memory for a large message.
type Pace struct {
	Percent    int
	ExtraBytes uint64
}

// Keep sets the pace anew after each collection, until ctx ends. It does nothing if GOGC is set.
func (p Pace) Keep(ctx context.Context) {
	if os.Getenv("GOGC") != "" || ctx.Err() != nil {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetGCPercent(p.percentFor(live[0].Value.Uint64()))
	runtime.AddCleanup(new(*byte), p.Keep, ctx)
}

// percentFor returns the value for GOGC.
func (p Pace) percentFor(liveBytes uint64) int {
	return p.Percent + int(100*p.ExtraBytes/max(liveBytes, smallestHeap))
}
