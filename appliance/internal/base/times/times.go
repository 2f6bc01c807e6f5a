// Package times has what package time lacks: a sleep that a context ends, and the earlier or later of two times.
package times

import (
	"context"
	"time"
)

// Sleep returns nil after d, or the cause of ctx if ctx ends earlier.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

// Earlier returns the earlier of two times. The zero time is earlier than any date, and does not stand for "none".
func Earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// Later returns the later of two times. Any date is later than the zero time.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
