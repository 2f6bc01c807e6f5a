package server

import (
	"context"

	"github.com/holdmail/holdmail/appliance/status"
)

// inTurn returns a function that calls collect for one caller at a time, so that many callers cannot slow
// the relay. It returns an empty Snapshot if ctx ends before it is the caller's turn.
func inTurn(collect func(context.Context) status.Snapshot) func(context.Context) status.Snapshot {
	turn := make(chan struct{}, 1) // has an element while collect runs
	return func(ctx context.Context) status.Snapshot {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
			return collect(ctx)
		case <-ctx.Done():
			return status.Snapshot{}
		}
	}
}
