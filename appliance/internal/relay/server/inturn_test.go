package server

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestSnapshotsAreTakenOneAtATime(t *testing.T) {
	var running, most atomic.Int32
	collect := inTurn(func(context.Context) status.Snapshot {
		now := running.Add(1)
		defer running.Add(-1)
		most.Store(max(most.Load(), now))
		time.Sleep(time.Millisecond)
		return status.Snapshot{Version: "v1"}
	})
	var g sync.WaitGroup
	for range 20 {
		g.Go(func() {
			if got := collect(t.Context()); got.Version != "v1" {
				t.Errorf("snapshot = %+v", got)
			}
		})
	}
	g.Wait()
	if n := most.Load(); n != 1 {
		t.Errorf("%d snapshots were taken at the same time, want 1", n)
	}
}

func TestACallerThatHasLeftGetsNoSnapshot(t *testing.T) {
	started, end := make(chan bool), make(chan bool)
	collect := inTurn(func(context.Context) status.Snapshot {
		started <- true
		<-end
		return status.Snapshot{Version: "v1"}
	})
	var g sync.WaitGroup
	g.Go(func() { collect(t.Context()) })
	<-started
	ctx, leave := context.WithCancel(t.Context())
	leave()
	if got := collect(ctx); got.Version != "" {
		t.Errorf("snapshot = %+v, want an empty one", got)
	}
	close(end)
	g.Wait()
}
