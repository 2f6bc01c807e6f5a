package pullcmd

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	usualPercent = 100     // Go's default for GOGC
	smallestHeap = 4 << 20 // that Go collects with usualPercent
	// extraGarbage is how many more bytes may gather between two collections than with usualPercent.
	extraGarbage = 6 << 20
)

// collectRarely makes garbage collections rarer, unless GOGC is set. The heap of pull is so small that Go
// would collect it after every few deliveries. A fixed percentage would multiply the memory for large deliveries too, so
// it is chosen anew after each collection, until ctx ends.
func collectRarely(ctx context.Context) {
	if os.Getenv("GOGC") != "" || ctx.Err() != nil {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetGCPercent(percentFor(live[0].Value.Uint64()))
	runtime.AddCleanup(new(*byte), collectRarely, ctx)
}

// percentFor returns the value for GOGC that allows extraGarbage.
func percentFor(liveBytes uint64) int {
	return usualPercent + int(100*extraGarbage/max(liveBytes, smallestHeap))
}
