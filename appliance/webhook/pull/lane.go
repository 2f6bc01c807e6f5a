package pull

import (
	"context"
	"slices"
	"time"
)

const (
	maxHandling      = 64       // deliveries that are with handlers at the same time
	maxHandlingBytes = 64 << 20 // of their bodies; a single one may have more
	lanePart         = 4        // one lane may use a quarter of each limit above
)

// laneKey names a target of a hook.
type laneKey struct{ hookHash, to string }

// lane hands the deliveries of one hook to one target: one at a time for each path, and the oldest first. A
// delivery that waits for its next try is not in the lane, and does not stop the others.
type lane struct {
	laneKey
	ready   []*job
	busy    []*job // with the handler, or their results are not saved yet
	queued  bool   // in Pull.turns
	down    bool   // the target cannot be reached, and is tried again after a pause
	probe   backoff
	looks   int    // since the target was last reached
	trouble string // with the target, now
}

// next returns the index of the oldest job that the lane can hand over now, or -1.
func (l *lane) next() int {
	if l.down {
		return -1
	}
	return slices.IndexFunc(l.ready, func(j *job) bool { return !l.isBusyWith(j.lanePath) })
}

func (l *lane) isBusyWith(path string) bool {
	return slices.ContainsFunc(l.busy, func(j *job) bool { return j.lanePath == path })
}

// hasRoom reports whether a job may be with the handler beside those that are there.
func (l *lane) hasRoom(j *job) bool {
	bytes := j.entry.Size
	for _, other := range l.busy {
		bytes += other.entry.Size
	}
	return len(l.busy) == 0 || len(l.busy) < maxHandling/lanePart && bytes <= maxHandlingBytes/lanePart
}

// isFreeFor reports whether a job that is not in the lane yet would be handed over at once.
func (l *lane) isFreeFor(j *job) bool {
	return l.next() < 0 && !l.isBusyWith(j.lanePath) && l.hasRoom(j)
}

// finish lets the next job with the same path follow.
func (l *lane) finish(j *job) {
	l.busy = slices.DeleteFunc(l.busy, func(other *job) bool { return other == j })
}

// handling counts what is with handlers.
type handling struct {
	jobs  int
	bytes int64
	last  *lane // that got a turn
}

func (h handling) fits(size int64) bool {
	return h.jobs == 0 || h.jobs < maxHandling && h.bytes+size <= maxHandlingBytes
}

// canStart reports whether one more delivery of this size may be handed over now.
func (p *Pull) canStart(size int64) bool {
	if p.Serial && p.handling.last != nil && len(p.handling.last.busy) > 0 {
		return false
	}
	return p.handling.fits(size)
}

// enqueue puts a job into the lane of a target, unless it is there or does not wait for it.
func (p *Pull) enqueue(j *job, to string) {
	if j.target(to) == nil || j.attempt(to).queued {
		return
	}
	j.attempt(to).queued = true
	l := p.lane(j, to)
	i, _ := slices.BinarySearchFunc(l.ready, j, func(a, b *job) int { return a.order - b.order })
	l.ready = slices.Insert(l.ready, i, j)
	p.queue(l)
}

// lane returns the lane of a job to a target.
func (p *Pull) lane(j *job, to string) *lane {
	key := laneKey{j.entry.HookHash, to}
	if p.lanes[key] == nil {
		p.lanes[key] = &lane{laneKey: key, probe: p.pauses.probe}
	}
	return p.lanes[key]
}

// queue gives a lane a turn if it has work.
func (p *Pull) queue(l *lane) {
	if !l.queued && !l.down && len(l.ready) > 0 {
		l.queued = true
		p.turns = append(p.turns, l)
	}
}

// startHandlers hands over deliveries as long as the limits allow it.
func (p *Pull) startHandlers(ctx context.Context) {
	for len(p.turns) > 0 {
		i := p.nextTurn()
		l := p.turns[i]
		at := l.next()
		works := at >= 0 && l.hasRoom(l.ready[at])
		if works && !p.canStart(l.ready[at].entry.Size) {
			return
		}
		p.turns = slices.Delete(p.turns, i, i+1)
		l.queued = false
		if works {
			j := l.ready[at]
			l.ready = slices.Delete(l.ready, at, at+1)
			p.startHandler(ctx, l, j)
			p.queue(l)
		}
	}
}

// nextTurn returns the index in p.turns of the lane that goes next.
func (p *Pull) nextTurn() (next int) {
	if !p.Serial {
		return 0
	}
	for i, l := range p.turns {
		if len(l.ready) == 0 || l.down {
			return i
		}
		if l.ready[0].order < p.turns[next].ready[0].order {
			next = i
		}
	}
	return next
}

// startHandler hands a job to the target of a lane.
func (p *Pull) startHandler(ctx context.Context, l *lane, j *job) {
	if j.target(l.to) != nil {
		p.verifyLate(j)
	}
	t := j.target(l.to)
	if _, served := p.hooks.served[l.hookHash]; t == nil || !served && !t.Extra { // the hooks have changed
		j.attempt(l.to).queued = false
		return
	}
	l.busy = append(l.busy, j)
	p.handling.last = l
	size := j.entry.Size
	p.handling.jobs++
	p.handling.bytes += size
	e := j.entry // a copy, because the handler runs beside the loop that changes the job
	d := Delivery{ID: j.entry.ID, Hook: p.hookOf(&j.entry), Received: receiptOf(j.entry), Repeat: t.Marked}
	d.Verified = e.Verified != "" && e.Verified == d.Hook.Verify
	if j.request != nil {
		d.Request = *j.request
		d.Path = j.path
	}
	p.work(func() func() {
		began := time.Now()
		answer, err := p.handOver(ctx, l.to, d, e)
		took := time.Since(began)
		return func() {
			p.handling.jobs--
			p.handling.bytes -= size
			j.attempt(l.to).queued = false
			p.settle(ctx, l, j, result{answer, err, took})
		}
	})
}
