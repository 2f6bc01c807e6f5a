// Package retry has what all repeated calls of a pull share: their backoff, and the text of their errors.
//
// It has no clock, and does not know what is called.
package retry

import "time"

// Backoff is an exponential backoff from Min to Max. Half of each delay is jitter, so that the clients of a relay do not
// all reconnect at once.
type Backoff struct{ Min, Max time.Duration }

// After returns the delay after a number of failures, which is at least 1. random is like rand.Int64N.
func (b Backoff) After(failures int, random func(n int64) int64) time.Duration {
	delay := b.Min
	for ; failures > 1 && delay < b.Max; failures-- {
		delay *= 2
	}
	half := min(delay, b.Max) / 2
	return half + time.Duration(random(int64(half)+1))
}
