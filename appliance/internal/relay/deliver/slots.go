package deliver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

var (
	// ErrBusy means that the delivery found no free slot in time or no memory, or that it was
	// ended for another because it was slow. In the last case the other relay may have
	// received the envelope.
	ErrBusy = errors.New("too many deliveries are under way")
	// ErrStopping means that the delivery was cancelled because this relay stops. The
	// other relay may have received the envelope.
	ErrStopping = errors.New("this relay is stopping")
	// ErrSlow is the ErrBusy of a delivery that was ended for another.
	ErrSlow = fmt.Errorf("%w, and this one was the slowest", ErrBusy)
)

const (
	// maxWait is how long a delivery may wait for a slot.
	maxWait = 10 * time.Second
	// queuePerSlot is how many deliveries may wait for each slot. They keep their connections
	// to this relay open, which other clients need.
	queuePerSlot = 2
)

// Slots limits the deliveries that are in progress at the same time. If all slots are in use,
// a delivery waits. The client that used slots for the shortest time in the last minute or two
// is served first. It may take a slot of the client that used them for the longest time: the
// slowest delivery of that client ends, if it is older than membudget.Grace. This keeps a client of
// silent servers from blocking others. A slow relay has all its time while slots are free. Slots is
// safe for concurrent use.
type Slots struct {
	max     int
	memory  Memory
	stopped context.Context
	stop    context.CancelFunc

	mu      sync.Mutex // guards the rest
	running []*delivery
	waiting []*delivery // the oldest comes first
	usage   quota.Usage // slots in use, by limit
	queued  quota.Usage // deliveries that wait, by limit
	history history
}

// Memory limits the memory of the envelopes that are being delivered.
type Memory struct {
	*membudget.Budget       // only deliveries use this budget
	PerClient         int64 // bytes of the budget that one client may use

	// Waiting is the limit in the budget of all requests that an envelope counts towards
	// during its delivery. It replaces the limits of the request, so that a slow relay
	// does not keep the client from making deposits.
	Waiting quota.Limit
}

// NewSlots allows max deliveries at the same time, as far as memory allows.
func NewSlots(max int, memory Memory) *Slots {
	s := &Slots{max: max, memory: memory, usage: quota.Usage{}, queued: quota.Usage{}}
	s.stopped, s.stop = context.WithCancel(context.Background())
	return s
}

// Max returns the number of deliveries that may be in progress at the same time.
func (s *Slots) Max() int { return s.max }

// Close cancels all deliveries and refuses new ones, all with ErrStopping.
func (s *Slots) Close() { s.stop() }

// acquire waits for a slot and for memory for an envelope of size bytes. The context that it
// returns ends with the cause ErrStopping after Close, and with ErrBusy if the delivery has
// to make way for another. The caller must report the delivery's progress, and call release
// after it.
func (s *Slots) acquire(ctx context.Context, size int64, limits []quota.Limit) (_ context.Context, d *delivery, err error) {
	if s.stopped.Err() != nil {
		return nil, nil, ErrStopping
	}
	ctx, cancel := context.WithCancelCause(ctx)
	d = &delivery{limits: limits, cancel: cancel, started: make(chan struct{})}
	d.detach = context.AfterFunc(s.stopped, func() { cancel(ErrStopping) })
	if err = s.reserve(ctx, d, size); err == nil {
		err = s.wait(ctx, d)
	}
	if err != nil {
		s.release(d)
		return nil, nil, err
	}
	return ctx, d, nil
}

// reserve reserves size bytes of the memory for deliveries, and moves the request's own
// reservation to the limit Waiting. A slow delivery can lose its memory to a faster one.
func (s *Slots) reserve(ctx context.Context, d *delivery, size int64) error {
	var limits []quota.Limit
	if len(d.limits) > 0 { // the last limit is the widest one
		limits = append(limits, quota.Limit{Name: d.limits[len(d.limits)-1].Name, Max: s.memory.PerClient})
	}
	d.memory = s.memory.Open(func() { d.cancel(ErrSlow) }, limits...)
	if d.memory.Reserve(size) != nil {
		return ErrBusy
	}
	return request.FromContext(ctx).Memory.Transfer(s.memory.Waiting)
}

// wait returns nil when d has a slot.
func (s *Slots) wait(ctx context.Context, d *delivery) error {
	s.mu.Lock()
	s.enqueue(d)
	s.assign()
	s.mu.Unlock()

	timeout := time.NewTimer(maxWait)
	defer timeout.Stop()
	select {
	case <-d.started:
		return nil
	case <-timeout.C:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.running, d) {
		return nil
	}
	// d would be refused. The slots may be in use by an attacker that shares the client's address.
	now := time.Now()
	s.updateSlotTimes(now)
	if s.replaceSlowest(d, now, 0) {
		return nil
	}
	return ErrBusy
}

// release ends d, whether or not it has a slot.
func (s *Slots) release(d *delivery) {
	d.detach()
	d.cancel(nil)
	d.memory.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dequeue(d)
	s.remove(d)
	s.assign()
}

// delivery is one delivery that runs or waits for a slot.
type delivery struct {
	limits []quota.Limit // its client has these limits, the narrowest first
	memory *membudget.Reservation
	cancel context.CancelCauseFunc
	detach func() bool // stops watching Slots.stopped

	started    chan struct{} // closed when it gets a slot
	since      time.Time     // when it got the slot
	graceTimer *time.Timer   // calls assign when it can be replaced
	movedBytes atomic.Int64  // bytes sent and received

	slotTime clientUsage // its client has used slots for this many nanoseconds, as updateSlotTimes last found
}

// progress records that bytes were sent or received.
func (d *delivery) progress(bytes int) {
	d.movedBytes.Add(int64(bytes))
	d.memory.Progress(bytes)
}

// speed returns the bytes per second since the delivery got its slot. A delivery that is younger
// than membudget.Grace counts as fast.
func (d *delivery) speed(now time.Time) float64 {
	if now.Sub(d.since) < membudget.Grace {
		return math.Inf(1)
	}
	return float64(d.movedBytes.Load()) / now.Sub(d.since).Seconds()
}

// enqueue makes d wait. If too many deliveries wait then, it refuses one of the client that has
// most of them, its last one. The caller holds s.mu, here and below.
func (s *Slots) enqueue(d *delivery) {
	s.waiting = append(s.waiting, d)
	s.queued.Add(1, d.limits...)
	if len(s.waiting) <= queuePerSlot*s.max {
		return
	}
	s.updateSlotTimes(time.Now())
	queued := func(name string) int64 { return s.queued[name] }
	newestFirst := slices.Clone(s.waiting)
	slices.Reverse(newestFirst)
	refused := slices.MaxFunc(newestFirst, func(a, b *delivery) int {
		return cmp.Or(a.usageBy(queued).compare(b.usageBy(queued)), a.slotTime.compare(b.slotTime))
	})
	s.dequeue(refused)
	refused.cancel(ErrBusy)
}

// dequeue ends the wait of d, if it waits.
func (s *Slots) dequeue(d *delivery) {
	if slices.Contains(s.waiting, d) {
		s.waiting = without(s.waiting, d)
		s.queued.Add(-1, d.limits...)
	}
}

// assign gives slots to deliveries that wait, as long as there are any for them. It must be
// called when a delivery arrives, ends, or becomes old enough to be replaced.
func (s *Slots) assign() {
	for len(s.waiting) > 0 && s.assignOne() {
	}
}

// assignOne gives a slot to the first delivery that can have one. The client that has used
// slots for the shortest time comes first, and its deliveries are in the order of arrival.
func (s *Slots) assignOne() bool {
	now := time.Now()
	s.updateSlotTimes(now)
	queue := slices.Clone(s.waiting)
	slices.SortStableFunc(queue, func(a, b *delivery) int { return a.slotTime.compare(b.slotTime) })
	for _, d := range queue {
		if s.hasSlotFor(d) {
			s.start(d)
			return true
		}
		if s.replaceSlowest(d, now, 1) {
			return true
		}
	}
	return false
}

// hasSlotFor reports whether d can start. While half of the slots are free, the limits of a
// client do not apply.
func (s *Slots) hasSlotFor(d *delivery) bool {
	return len(s.running) < s.max && (len(s.running) < s.max/2 || s.usage.Allows(1, d.limits...))
}

// replaceSlowest ends a delivery and gives its slot to d. It chooses the client that has used
// slots for the longest time, and then the slowest delivery of that client. It reports false if
// that delivery is still too young, or if the end of any other makes no slot for d.
//
// With minOrder 1 it only considers clients that have used slots for longer than the client of d,
// with 0 also those that have used them as long. The caller has called updateSlotTimes.
func (s *Slots) replaceSlowest(d *delivery, now time.Time, minOrder int) bool {
	var slowest *delivery
	for _, other := range s.running {
		if other.slotTime.compare(d.slotTime) < minOrder || !s.hasSlotWithout(other, d) {
			continue
		}
		if slowest == nil || cmp.Or(slowest.slotTime.compare(other.slotTime), cmp.Compare(other.speed(now), slowest.speed(now))) < 0 {
			slowest = other
		}
	}
	if slowest == nil || math.IsInf(slowest.speed(now), 1) {
		return false
	}
	s.remove(slowest)
	slowest.cancel(ErrSlow)
	s.start(d)
	return true
}

// hasSlotWithout reports whether d could start if other ended.
func (s *Slots) hasSlotWithout(other, d *delivery) bool {
	for _, l := range d.limits {
		if s.usage[l.Name] >= l.Max && !slices.ContainsFunc(other.limits, func(o quota.Limit) bool { return o.Name == l.Name }) {
			return false
		}
	}
	return true
}

// start gives a slot to d.
func (s *Slots) start(d *delivery) {
	s.dequeue(d)
	s.running = append(s.running, d)
	s.usage.Add(1, d.limits...)
	d.since = time.Now()
	d.graceTimer = time.AfterFunc(membudget.Grace, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.assign()
	})
	close(d.started)
}

// remove frees the slot of d, if it has one.
func (s *Slots) remove(d *delivery) {
	if slices.Contains(s.running, d) {
		s.running = without(s.running, d)
		s.usage.Add(-1, d.limits...)
		s.history.add(d, time.Now())
		d.graceTimer.Stop()
	}
}

func without(all []*delivery, d *delivery) []*delivery {
	return slices.DeleteFunc(all, func(other *delivery) bool { return other == d })
}

// clientUsage is an amount, such as the time in slots, that a client has used under each of its limits. The widest
// limit comes first, so that clients within the same wide limit are compared by a narrower one.
type clientUsage [4]int64

// usageBy returns the usage of d's client, given the usage under the name of each limit.
func (d *delivery) usageBy(usageOf func(name string) int64) (u clientUsage) {
	for i := range min(len(d.limits), len(u)) {
		u[i] = usageOf(d.limits[len(d.limits)-1-i].Name)
	}
	return u
}

func (u clientUsage) compare(v clientUsage) int { return slices.Compare(u[:], v[:]) }

const (
	// historyWindow is the least time for which the use of slots is remembered. It is
	// forgotten after twice as long.
	historyWindow = time.Minute
	// minHistory is the shortest delivery that is remembered. It limits the number of entries:
	// one slot has at most one a second.
	minHistory = time.Second
)

// history remembers, for each limit, how long the deliveries that have ended used their slots.
type history struct {
	start         time.Time // when current was begun
	current, last map[string]time.Duration
}

// add records the delivery d, which ends now.
func (h *history) add(d *delivery, now time.Time) {
	if now.Sub(h.start) >= historyWindow {
		h.start, h.last, h.current = now, h.current, map[string]time.Duration{}
	}
	if took := now.Sub(d.since); took >= minHistory {
		for _, l := range d.limits {
			h.current[l.Name] += took
		}
	}
}

// updateSlotTimes sets slotTime of each delivery to the time for which its client has used slots recently, including
// the deliveries that are running.
func (s *Slots) updateSlotTimes(now time.Time) {
	running := map[string]time.Duration{}
	for _, d := range s.running {
		for _, l := range d.limits {
			running[l.Name] += now.Sub(d.since)
		}
	}
	slotTime := func(name string) int64 { return int64(running[name] + s.history.current[name] + s.history.last[name]) }
	for _, d := range s.waiting {
		d.slotTime = d.usageBy(slotTime)
	}
	for _, d := range s.running {
		d.slotTime = d.usageBy(slotTime)
		if len(d.limits) == 0 {
			d.slotTime = clientUsage{int64(now.Sub(d.since))} // clients that cannot be told apart are not one client
		}
	}
}
