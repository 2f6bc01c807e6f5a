package hookqueue

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// lookInterval is how often a waiting call looks for deliveries with expired leases, and for deliveries
// that a lost message was about.
const lookInterval = 5 * time.Second

// Poll is the home computer's request for deliveries.
type Poll struct {
	Max   int           // deliveries, up to MaxBatch; with 0, Next only renews leases
	Wait  time.Duration // for the first delivery
	Renew []string      // ids of deliveries with leases to renew
	Hooks *Digest       // of the hooks that the home computer has registered; nil if it does not say
	Time  time.Time     // by the clock of the home computer; zero if it does not say
}

// Next leases the oldest deliveries that are free, each to one caller. It waits for the first,
// and returns an empty batch when the wait is over or the Service ends. The caller must
// Release deliveries that do not reach the home computer.
//
// If Poll.Hooks is not the digest of the registered hooks, Next stops waiting, and returns ErrOtherHooks together
// with the batch, which may be empty. Otherwise it returns the error of ctx if that ends, or an error of the Registry.
func (s *Service) Next(ctx context.Context, poll Poll) ([]Leased, error) {
	if !poll.Time.IsZero() {
		s.home.set(ctx, poll.Time)
	}
	if len(poll.Renew) > 0 {
		if err := s.registry.Renew(ctx, poll.Renew, LeaseTime); err != nil {
			return nil, err
		}
	}
	if poll.Max <= 0 {
		return nil, s.checkHooks(ctx, poll.Hooks)
	}
	// This must come before the first look, or a delivery between the two wakes no poller.
	p := s.addPoller()
	if p == nil {
		return nil, nil
	}
	again := false
	defer func() { s.removePoller(p, again) }()
	batch, err := s.await(ctx, p, poll)
	// A caller that does not wait for deliveries fetches what there is, and leaves.
	again = poll.Wait > 0 && ctx.Err() == nil && (err == nil || errors.Is(err, ErrOtherHooks))
	return batch, err
}

// await looks for deliveries until there are some, or the poll is over.
func (s *Service) await(ctx context.Context, p *poller, poll Poll) ([]Leased, error) {
	timeout := time.NewTimer(poll.Wait)
	defer timeout.Stop()
	look := time.NewTicker(lookInterval)
	defer look.Stop()
	for {
		s.tell(news{Polls: &polls{Relay: s.name, Open: true}})
		batch, err := s.lease(ctx, min(poll.Max, MaxBatch))
		if err == nil {
			err = s.checkHooks(ctx, poll.Hooks)
		}
		if len(batch) > 0 || err != nil {
			return batch, err
		}
		select {
		case <-p.wake:
		case <-look.C:
		case <-timeout.C:
			return nil, nil
		case <-p.ended:
			return nil, nil
		case <-s.ended:
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// poller is a call of Next.
type poller struct {
	wake  chan struct{} // has space for one signal, which stands for any number
	ended chan struct{} // closed by end
	end   func()        // for too many pollers, or a home computer that registers
}

// addPoller returns a new poller, or nil after End.
func (s *Service) addPoller() *poller {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isEnded {
		return nil
	}
	p := &poller{wake: make(chan struct{}, 1), ended: make(chan struct{})}
	p.end = sync.OnceFunc(func() { close(p.ended) })
	if len(s.pollers) == s.maxPolls {
		s.pollers[0].end()
		s.pollers = slices.Delete(s.pollers, 0, 1)
	}
	s.pollers = append(s.pollers, p)
	return p
}

// endPolls ends the waits of all pollers. The caller holds the lock.
func (s *Service) endPolls() {
	for _, p := range s.pollers {
		p.end()
	}
}

// removePoller removes p and passes on a signal that p may not have followed. After the last
// poller, senders stop waiting unless the home computer has their deliveries, or polls again in time.
// again says whether that is expected.
func (s *Service) removePoller(p *poller, again bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.pollers, p); i >= 0 {
		s.pollers = slices.Delete(s.pollers, i, i+1)
	}
	s.wakePoller()
	if len(s.pollers) == 0 {
		ended := polls{Relay: s.name, Again: again}
		s.tell(news{Polls: &ended})
		s.notePolls(ended)
	}
}

// wakePoller wakes the newest poller, since the client of an older one may be gone without
// notice. The caller holds the lock.
func (s *Service) wakePoller() {
	if len(s.pollers) == 0 {
		return
	}
	select {
	case s.pollers[len(s.pollers)-1].wake <- struct{}{}:
	default: // it has a signal already
	}
}
