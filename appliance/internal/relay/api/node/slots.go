package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// errBusy means that a call found no free slot in time, or had to give its slot to another.
var errBusy = errors.New("too many calls to the node are under way")

const (
	// maxWait is how long a call may wait for a slot.
	maxWait = 30 * time.Second
	// turn is how long a call keeps its slot although others wait.
	turn = 10 * time.Second
)

// slots limits the calls that are in progress at the same time. A call above a limit waits, and
// calls start in the order of their arrival, as far as the limits of their clients allow. If all
// slots are in use, the oldest call ends after its turn, so that slow clients cannot keep the
// node from the others.
type slots struct {
	max        int64
	maxWaiting int64 // calls that wait for a slot or pause

	mu      sync.Mutex // guards the rest
	running []*call    // the oldest first
	waiting []*call    // the oldest first
	inUse   quota.Usage
	queued  quota.Usage
}

// call is a call that has a slot or waits for one.
type call struct {
	limits  []quota.Limit // of its client, and last the limit for all calls
	started chan struct{} // closed when the call gets its slot
	since   time.Time     // when it got its slot
	end     context.CancelCauseFunc
}

func newSlots(max int) *slots {
	return &slots{max: int64(max), maxWaiting: 2 * int64(max), inUse: quota.Usage{}, queued: quota.Usage{}}
}

// acquire waits for a slot. The context that it returns ends with the cause errBusy if the call
// must make way for another. The caller must call release after the call.
func (s *slots) acquire(ctx context.Context, limits []quota.Limit) (_ context.Context, release func(), err error) {
	ctx, end := context.WithCancelCause(ctx)
	c := &call{
		limits:  s.withAll(limits),
		started: make(chan struct{}),
		end:     end,
	}
	release = func() { end(nil); s.remove(c) }
	if err := s.wait(ctx, c); err != nil {
		release()
		return nil, nil, err
	}
	return ctx, release, nil
}

// wait returns nil once c has a slot.
func (s *slots) wait(ctx context.Context, c *call) error {
	if !s.add(c) {
		return errBusy
	}
	timeout, retry := time.NewTimer(maxWait), time.NewTicker(time.Second)
	defer timeout.Stop()
	defer retry.Stop()
	for {
		select {
		case <-c.started:
			return nil
		case <-retry.C:
			s.endOldestFor(c)
		case <-timeout.C:
			return errBusy
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// pause waits for d as one of the calls that wait. It returns errBusy at once if too many do.
func (s *slots) pause(ctx context.Context, limits []quota.Limit, d time.Duration) error {
	limits = s.queueLimits(s.withAll(limits))
	if !s.count(1, limits) {
		return errBusy
	}
	defer s.count(-1, limits)
	if times.Sleep(ctx, d) != nil {
		return ctx.Err()
	}
	return nil
}

// count adds n to the calls that wait. It reports false, and adds nothing, if that would exceed a limit.
func (s *slots) count(n int64, limits []quota.Limit) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n > 0 && !s.queued.Allows(n, limits...) {
		return false
	}
	s.queued.Add(n, limits...)
	return true
}

// withAll returns the limits of a client, followed by the limit for all calls.
func (s *slots) withAll(limits []quota.Limit) []quota.Limit {
	return append(slices.Clone(limits), quota.Limit{Name: "all", Max: s.max})
}

// queueLimits returns how many calls may wait, for a result of withAll. One client may have half of all.
func (s *slots) queueLimits(limits []quota.Limit) []quota.Limit {
	limits = slices.Clone(limits)
	for i := range limits {
		limits[i].Max = s.maxWaiting / 2
	}
	limits[len(limits)-1].Max = s.maxWaiting
	return limits
}

// add starts c or lets it wait. It reports false if too many calls wait.
func (s *slots) add(c *call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.inUse.Allows(1, c.limits...) && !s.queued.Allows(1, s.queueLimits(c.limits)...) {
		return false
	}
	s.waiting = append(s.waiting, c)
	s.queued.Add(1, c.limits...)
	s.start()
	return true
}

// start gives free slots to calls that wait.
func (s *slots) start() {
	s.waiting = slices.DeleteFunc(s.waiting, func(c *call) bool {
		if !s.inUse.Allows(1, c.limits...) {
			return false
		}
		s.queued.Add(-1, c.limits...)
		s.inUse.Add(1, c.limits...)
		s.running = append(s.running, c)
		c.since = time.Now()
		close(c.started)
		return true
	})
}

// endOldestFor ends the oldest call if its turn is over and c waits only because all slots are in
// use. The slot is free at once, even if the client of the old call still reads what was sent.
func (s *slots) endOldestFor(c *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := c.limits[:len(c.limits)-1]
	if len(s.running) < int(s.max) || !s.inUse.Allows(1, own...) || time.Since(s.running[0].since) < turn {
		return
	}
	s.running[0].end(errBusy)
	s.free(s.running[0])
}

// remove ends the wait of c, or frees its slot.
func (s *slots) remove(c *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.waiting, c); i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
		s.queued.Add(-1, c.limits...)
	}
	s.free(c)
}

// free frees the slot of c, if it has one, for calls that wait.
func (s *slots) free(c *call) {
	if i := slices.Index(s.running, c); i >= 0 {
		s.running = slices.Delete(s.running, i, i+1)
		s.inUse.Add(-1, c.limits...)
		s.start()
	}
}
