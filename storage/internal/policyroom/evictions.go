package policyroom

import (
	"log/slog"
	"sync/atomic"
)

// Evictions counts the records that have made room. It is safe for concurrent use.
type Evictions struct{ count atomic.Int64 }

// Add counts and logs the n records that one change has removed. The log does not say whose they were.
func (e *Evictions) Add(n int, log *slog.Logger) {
	if n == 0 {
		return
	}
	e.count.Add(int64(n))
	log.Warn("delivery policies were evicted to make room: they were not used for 90 days", "policies", n)
}

// Count returns the sum of what was added.
func (e *Evictions) Count() int { return int(e.count.Load()) }
