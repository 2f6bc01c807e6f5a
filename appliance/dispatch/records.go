package dispatch

import (
	"context"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// closeTime is how long a relay that stops waits for a shared store to save the failures of targets.
const closeTime = time.Second

// shortHash returns a part of a key that does not show a text.
func shortHash(text string) string { return storage.NameOf(text).String()[:32] }

// keepRecords saves the failures of targets soon after they happen, and removes old records, until ctx ends.
func (s *Service) keepRecords(ctx context.Context) {
	var g sync.WaitGroup
	g.Go(func() { s.sweepHandovers(ctx) })
	s.troubles.Run(ctx, s.delays.unit)
	g.Wait()
	s.troubles.logFailed()
	ctx = context.WithoutCancel(ctx)
	if s.Peers != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, closeTime)
		defer cancel()
	}
	if err := s.troubles.Close(ctx); err != nil {
		s.Log.Warn("the latest counts of failed copies could not be saved", "cause", err)
	}
}

func (s *Service) sweepHandovers(ctx context.Context) {
	for sleep(ctx, time.Minute); ctx.Err() == nil; sleep(ctx, time.Hour) {
		if err := s.handovers.Sweep(ctx); err != nil { // the store logs its own troubles
			s.Log.Debug("old delivery records could not be removed yet", "cause", err)
		}
	}
}

// sleep returns after d, or when ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
