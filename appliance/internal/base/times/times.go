// Package times has what package time lacks: a sleep that a context ends.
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
