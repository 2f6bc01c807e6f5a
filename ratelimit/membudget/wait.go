package membudget

import (
	"context"
	"math"
	"time"
)

// retryInterval is how often waiting reservations are tried again although no bytes were
// freed: in the meantime a slow reservation may have reached the age at which it can be
// preempted.
const retryInterval = 250 * time.Millisecond

// Wait is like Reserve, but where Reserve returns ErrBusy, Wait waits for memory until ctx
// ends. Only then, or if too many reservations wait, does it return ErrBusy. The time of the
// wait does not count for the speed of the reservation.
//
// A reservation that grows in steps passes as rest how many bytes it will need later. Wait
// does not reserve them, but returns only when they are free as well. The reservation that
// grew last can therefore always reach its full size, so that growing reservations never
// block each other for good.
func (r *Reservation) Wait(ctx context.Context, n, rest int64) error {
	return r.WaitAtMost(ctx, math.MaxInt64, n, rest)
}

// WaitAtMost is like Wait with a context that also ends after limit. It needs no timer if the memory is free.
func (r *Reservation) WaitAtMost(ctx context.Context, limit time.Duration, n, rest int64) error {
	if r == nil {
		return nil
	}
	b := r.budget
	w := &waiter{Reservation: r, bytes: n, rest: rest, since: time.Now(), done: make(chan error, 1)}
	b.mu.Lock()
	b.enqueue(w)
	b.mu.Unlock()
	select {
	case err := <-w.done:
		return err
	default:
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	retry := time.NewTicker(retryInterval)
	defer retry.Stop()
	for {
		select {
		case err := <-w.done:
			return err
		case <-retry.C:
			b.retry(w)
		case <-ctx.Done():
			b.mu.Lock()
			b.endWait(w, ErrBusy) // does nothing if the wait has just ended
			b.mu.Unlock()
			return <-w.done
		}
	}
}

// WaitForScratch is like Wait, for memory that the request uses for one thing after another. It reserves
// only what n exceeds the largest n before. It must not be called concurrently.
func (r *Reservation) WaitForScratch(ctx context.Context, n int64) error {
	if r == nil || n <= r.scratch {
		return nil
	}
	err := r.Wait(ctx, n-r.scratch, 0)
	if err == nil {
		r.scratch = n
	}
	return err
}

// retry serves the queue if w is the first in it, so that this happens once per interval.
func (b *Budget) retry(w *waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) > 0 && b.queue[0] == w {
		b.serve()
	}
}
