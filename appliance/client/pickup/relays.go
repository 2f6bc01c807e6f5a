package pickup

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
)

// ErrSlow means that a relay took longer than RunAll allows. The messages that came in time
// were saved and acknowledged.
var ErrSlow = errors.New("the relay is too slow")

// RunAll runs pickups at several relays at the same time, and returns the error of each. Their
// Store must be safe for concurrent use, as Once is.
//
// Once mail arrives at one relay, the others wait for mail no longer. Each relay has timeout to
// deliver its mail, beyond the time that it may wait, so that a slow one cannot hold up the caller.
func RunAll(ctx context.Context, pickups []Pickup, timeout time.Duration) []error {
	arrived, arrive := context.WithCancel(context.WithoutCancel(ctx)) // a stop must not look like an arrival
	defer arrive()
	errs := make([]error, len(pickups))
	var running sync.WaitGroup
	for i, p := range pickups {
		running.Go(func() {
			ctx, cancel := context.WithTimeoutCause(ctx, p.Wait+timeout, ErrSlow)
			defer cancel()
			errs[i] = p.runUntil(ctx, arrived, arrive)
			if errs[i] != nil && context.Cause(ctx) == ErrSlow {
				errs[i] = ErrSlow
			}
		})
	}
	running.Wait()
	return errs
}

// runUntil is like Run, but ends the wait for mail when arrived ends. It calls arrive at the
// first message.
func (p Pickup) runUntil(ctx, arrived context.Context, arrive func()) error {
	if p.Wait == 0 {
		return p.Run(ctx)
	}
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	keepRunning := context.AfterFunc(arrived, stop)
	defer keepRunning()
	first := p
	first.Store = notifier{p.Store, func() { keepRunning(); arrive() }}
	err := first.Run(waiting)
	if err == nil || waiting.Err() == nil || ctx.Err() != nil {
		return err
	}
	p.Wait = 0
	return p.Run(ctx)
}

// notifier is a Store that calls saving before it saves a message.
type notifier struct {
	Store
	saving func()
}

// Save implements Store.
func (n notifier) Save(m client.Message) error {
	n.saving()
	return n.Store.Save(m)
}
