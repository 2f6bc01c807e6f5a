package fetch

import (
	"context"
	"errors"
)

// registration is the state of the calls that register the hooks. There is one at a time, so that the relay ends up with
// the latest hooks.
type registration struct {
	digest      string
	send        func(context.Context) (then func(), err error)
	version     int            // it counts the calls of SetHooks
	connected   bool           // the relay has our key and our hooks
	registering bool           // a call is under way
	full        error          // the error of a relay that cannot store the hooks until deliveries leave it
	waiting     []chan<- error // these calls of Register wait for the next registration
}

// SetHooks schedules a registration. A relay tells from digest whether it has the hooks. register checks that the relay
// seals for this computer's key, and registers them. It runs beside the loop, and then on it.
func (f *Fetcher) SetHooks(digest string, register func(context.Context) (then func(), err error)) {
	f.digest, f.send, f.connected = digest, register, false
	f.version++
}

// Register sends a result once the relay has the hooks, or has failed. It does not wait for the end of a long poll.
func (f *Fetcher) Register(result chan<- error) {
	if f.connected || f.Source == nil {
		result <- nil
		return
	}
	f.waiting = append(f.waiting, result)
}

// EndLeases has the relay hand out again what was left there, without waiting for the end of a long poll. cause is the reason
// for leaving deliveries that is over.
func (f *Fetcher) EndLeases(cause error) {
	if errors.Is(f.err, cause) {
		f.err = nil
	}
	f.connected, f.drained, f.released = false, false, true
	f.version++  // a registration that is under way may come too early
	if !f.Once { // it has no long polls
		f.Register(make(chan error, 1))
	}
}

// registerForWaiting starts the registration for the calls of Register.
func (f *Fetcher) registerForWaiting(ctx context.Context) {
	waiting := f.waiting
	if len(waiting) == 0 || f.registering {
		return
	}
	f.waiting = nil
	f.register(ctx, func(err error) {
		for _, result := range waiting {
			result <- err
		}
	})
}

// connect registers the hooks before a poll, once after each failure. Deliveries for another key then stay at the relay:
// they would be dropped, since they cannot be decrypted.
func (f *Fetcher) connect(ctx context.Context) {
	f.busy = true
	f.register(ctx, func(err error) {
		f.busy = false
		_, isFull := errors.AsType[Unavailable](err)
		switch {
		case ctx.Err() != nil:
		case isFull:
			f.full = err // it may be able to store the hooks once deliveries have left it
		case err != nil:
			f.pollFailed(err)
		default:
			clear(f.holds) // the leases have ended, and no poll was under way
			f.Report(Report{Event: Registered})
		}
	})
}

// register registers the hooks, and calls then with the result.
func (f *Fetcher) register(ctx context.Context, then func(error)) {
	f.registering = true
	send, version, asked := f.send, f.version, f.Now()
	f.Loop.Work(func() func() {
		sent, err := send(ctx)
		return func() {
			f.registering, f.quickest = false, 0
			f.connected = err == nil && version == f.version
			f.compareClocks(asked)
			sent()
			then(err)
		}
	})
}

// checkRegistered schedules a new registration if the relay's hooks do not match told, the digest in the poll, as after a
// restore.
func (f *Fetcher) checkRegistered(b Batch, told string) {
	if b.Register && f.connected && told == f.digest {
		f.Log.Warn("the relay has lost the hooks of this computer; they are registered again")
		f.connected = false
	}
}
