package dispatch

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/storage/clock"
)

// Peers are the other relays that have the same store.
type Peers interface {
	// Hold takes a lock, or keeps it, for the given time. It reports whether this relay has the lock.
	Hold(ctx context.Context, lock string, d time.Duration) (bool, error)
	// Release gives a lock back if this relay has it.
	Release(ctx context.Context, lock string) error
	// Tell sends a message to the others. It does not block, and the message may be lost.
	Tell(topic string, text []byte)
}

// restarting is implemented by Peers whose store can lose its last changes in a restart or a failover.
type restarting interface {
	// Restarts returns how often that has happened.
	Restarts() int64
}

const (
	// JobsTopic is the topic of the messages for which Peers call JobsStoredElsewhere.
	JobsTopic = "jobs"

	leaseLock = "dispatch"
	// leaseTime is how long a relay may send after it has last renewed its lease.
	leaseTime = 10 * time.Second
	// renewals is how often a relay renews its lease, or tries to get it, within that time.
	renewals = 5
	// restAfter is how long a relay still wants the lease once the outboxes are empty. Each renewal is a write to the
	// disk of the store.
	restAfter = time.Minute
	// maxRestingNotes is how many dead letters an outbox may have and still count as empty. While no relay has the lease,
	// each look for work reads them all.
	maxRestingNotes = 100
)

// lease allows this relay to send envelopes until it ends. Only one of the relays with a common store has one.
// It is safe for concurrent use. A nil lease never ends.
type lease struct {
	time time.Duration
	end  atomic.Int64 // the clock is clock.System.Elapsed, which includes the time in suspend

	// Only the goroutine of Run uses the rest.
	needed    time.Time // is when Run began, or last saw an envelope to send
	isResting bool      // this relay has given the lease back for lack of work, and has not seen another relay with it since
}

var errLeaseOver = errors.New("another relay may be sending this envelope now")

// left returns how long this relay may still send.
func (l *lease) left() time.Duration {
	if l == nil {
		return math.MaxInt64
	}
	return time.Duration(l.end.Load()) - clock.System{}.Elapsed()
}

// leasedBody is the body of a stored envelope. Reading it is the last step before it is sent, and fails if the
// lease is over: the relay may have been stopped for a while since it began to send the envelope.
type leasedBody struct {
	io.WriterTo
	lease *lease
}

// WriteTo implements io.WriterTo.
func (b leasedBody) WriteTo(w io.Writer) (int64, error) {
	n, err := b.WriterTo.WriteTo(w)
	if err == nil && b.lease.left() <= 0 {
		err = errLeaseOver
	}
	return n, err
}

// JobsStoredElsewhere is called with the messages of other relays on JobsTopic, which say that they have stored an
// envelope with a job. It does not block.
func (s *Service) JobsStoredElsewhere([]byte) {
	if s.lease.left() > 0 {
		s.JobsStored()
	}
}

// renew takes the lease or makes it longer. It reports whether this relay has it.
func (s *Service) renew(ctx context.Context) (bool, error) {
	end := clock.System{}.Elapsed() + s.lease.time
	held, err := s.Peers.Hold(ctx, leaseLock, s.lease.time)
	if held {
		s.lease.end.Store(int64(end))
	}
	return held, err
}

// needsLease reports whether an outbox has had an envelope to send lately. It writes nothing.
func (s *Service) needsLease(ctx context.Context) bool {
	if time.Since(s.lease.needed) < restAfter {
		return true
	}
	for _, o := range s.outboxes() {
		if !isEmpty(ctx, o.Notes) {
			s.lease.needed = time.Now()
			return true
		}
	}
	return false
}

// isEmpty reports whether an outbox is known to have no notes other than a few dead letters.
func isEmpty(ctx context.Context, notes Notes) bool {
	count := 0
	for n, err := range notes.Notes(ctx, "") {
		count++
		if err != nil || count > maxRestingNotes {
			return false
		}
		if j, err := parseJob(n.Note); err != nil || j.Plan != nil {
			return false
		}
	}
	return true
}

// mayRest reports whether a runner with that many workers should give the lease back.
func (s *Service) mayRest(ctx context.Context, workers int) bool {
	if s.lease == nil {
		return false
	}
	if workers > 0 {
		s.lease.needed = time.Now()
	}
	s.lease.isResting = !s.needsLease(ctx)
	return s.lease.isResting
}

// awaitLease waits until this relay needs the lease and has it. It reports false if ctx ends first. Meanwhile, it tells
// the relay that has the lease about new jobs.
func (s *Service) awaitLease(ctx context.Context) bool {
	retry := time.NewTicker(s.lease.time / renewals)
	defer retry.Stop()
	for {
		isNeeded := s.needsLease(ctx)
		if isNeeded {
			// The store logs that its server cannot be reached.
			if held, _ := s.renew(ctx); held {
				return true
			}
			s.lease.isResting = false
		}
		for waiting := true; waiting; {
			select {
			case <-ctx.Done():
				return false
			case <-s.jobsStored:
				s.Peers.Tell(JobsTopic, nil)
				waiting = isNeeded // otherwise the lease may be free
			case <-retry.C:
				waiting = false
			}
		}
	}
}

// sendWithLease sends envelopes until ctx or the lease ends, or the outboxes stay empty.
func (s *Service) sendWithLease(ctx context.Context) {
	sending, stop := context.WithCancel(ctx)
	renewing, release := context.WithCancel(context.WithoutCancel(ctx))
	var g sync.WaitGroup
	restarts := s.restarts()
	g.Go(func() { s.keepLease(renewing, stop, restarts) })
	if !s.lease.isResting {
		s.Log.Info("this relay carries out the delivery policies of all relays on the Redis server")
	}
	s.sendAll(sending)
	release()
	g.Wait()
	s.lease.end.Store(0)
	// If this fails, the lease ends by itself.
	_ = s.Peers.Release(context.WithoutCancel(ctx), leaseLock)
}

func (s *Service) restarts() int64 {
	if p, ok := s.Peers.(restarting); ok {
		return p.Restarts()
	}
	return 0
}

// keepLease renews the lease until ctx ends. It calls stop when the lease is over. After each further restart of the
// store, it asks for a scan of all notes: a note that has lost its result is in no queue.
func (s *Service) keepLease(ctx context.Context, stop func(), restarts int64) {
	defer stop()
	over := time.AfterFunc(s.lease.left(), stop) // the lease can end while a renewal waits for the server
	defer over.Stop()
	again := time.NewTicker(s.lease.time / renewals)
	defer again.Stop()
	for s.lease.left() > 0 {
		select {
		case <-ctx.Done():
			return
		case <-again.C:
		}
		held, err := s.renew(ctx)
		if err == nil && !held {
			return
		}
		over.Reset(s.lease.left())
		s.JobsStored() // the message of another relay may have been lost
		if now := s.restarts(); now != restarts {
			restarts = now
			select {
			case s.storeRestarted <- struct{}{}:
			default:
			}
		}
	}
}
