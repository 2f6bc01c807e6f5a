// Package garbage decides when the Go runtime collects: less often while the relay is busy, and once more when it is
// quiet. It knows the relay only by what that allocates.
package garbage

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// A relay is quiet if it allocates less than quietBytes in quietTime.
const (
	quietTime  = 5 * time.Second
	quietBytes = 256 << 10
)

// leastGarbage is how many bytes a quiet relay allocates at least between two collections.
const leastGarbage = 256 << 10

// Return returns freed memory to the operating system, until ctx ends. Garbage would otherwise stay with the
// process until the heap has doubled, and has 4 MiB. It does so when the relay is quiet, and after each burst of long
// polls, which keep their connections.
func Return(ctx context.Context, bursts <-chan struct{}) {
	tick := time.NewTicker(quietTime)
	defer tick.Stop()
	g := newGarbage(readHeap())
	for {
		select {
		case <-ctx.Done():
			return
		case <-bursts:
			debug.FreeOSMemory()
		case <-tick.C:
			if g.due(readHeap()) {
				runtime.GC() // a sync.Pool keeps its buffers over one collection
				debug.FreeOSMemory()
				g = newGarbage(readHeap())
			}
		}
	}
}

// heap has figures of the Go runtime, in bytes.
type heap struct {
	allocated uint64 // since the process started
	live      uint64 // at the last collection
}

func readHeap() heap {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	return heap{allocated: samples[0].Value.Uint64(), live: samples[1].Value.Uint64()}
}

// garbage decides when a collection is worth its time. Its fields are values of heap.allocated.
type garbage struct {
	seen  uint64 // at the last call of due
	worth uint64 // from which on a collection is worth its time
}

// newGarbage returns the state after a collection. A large heap takes long to collect, and waits for more garbage.
func newGarbage(h heap) garbage {
	return garbage{seen: h.allocated, worth: h.allocated + max(leastGarbage, h.live/4)}
}

// due reports whether the relay has been quiet since the last call, and has enough garbage.
func (g *garbage) due(h heap) bool {
	quiet := h.allocated-g.seen < quietBytes
	g.seen = h.allocated
	return quiet && h.allocated >= g.worth
}
