package pull

import (
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	maxHandling      = 64       // deliveries that are with handlers at the same time
	maxHandlingBytes = 64 << 20 // limits their bodies and the kept requests together; a single one may be larger
	queuePart        = 4        // one queue may use a quarter of each limit above
)

// queueKey names a target of a hook.
type queueKey struct{ hookHash, to string }

// targetQueue hands the deliveries of one hook to one target: one at a time for each path, and the oldest first. A
// delivery that waits for its next try is not in the queue, and does not stop the others, unless the order is strict.
type targetQueue struct {
	queueKey
	order        string // the order of the hook, or "" for a target that the hook does not have
	ready        []*pending
	busy         []*pending // these are with the handler, or their results are not saved yet
	scheduled    bool       // it is in Pull.turns
	down         bool       // the target cannot be reached, and is probed after a backoff
	probe        backoff
	failedProbes int           // how often the target was not reached since its last response
	outage       outage        // it lasts as long as failedProbes is above 0
	pushes       openPushes    // nil until Pull.openPushesOf has read them
	took         time.Duration // how long the last try took
	problem      string        // what is wrong with the target now, or ""
}

// next returns the index of the oldest delivery that a queue can hand over now, or -1.
func (p *Pull) next(q *targetQueue) int {
	if q.down {
		return -1
	}
	gathers := q.order == latest && !p.gathering[q.hookHash].IsZero()
	type line struct{ path, visit string }
	stopped := map[line]bool{} // the paths that are blocked by a delivery in backoff
	for i, d := range q.ready {
		switch {
		case stopped[line{d.orderPath, ""}], stopped[line{d.orderPath, d.visit()}]:
		case q.isBusyWith(d.orderPath), gathers && !d.filtered.challenge && !d.urgent:
		case q.order == strict && d.progress(q.to).paused:
			stopped[line{d.orderPath, d.visit()}] = true
		case p.yieldsToFix(q, d, q.ready[i+1:]):
		default:
			return i
		}
	}
	return -1
}

// compare orders the deliveries in the queue. If the hook has an order, a sender's URL challenge is exempt, and comes first.
func (q *targetQueue) compare(a, b *pending) int {
	switch {
	case q.order == "":
		return a.position - b.position
	case a.filtered.challenge && !b.filtered.challenge:
		return -1
	case b.filtered.challenge && !a.filtered.challenge:
		return 1
	}
	return compareArrival(a, b)
}

func (q *targetQueue) isBusyWith(path string) bool {
	return slices.ContainsFunc(q.busy, func(d *pending) bool { return d.orderPath == path })
}

// hasRoom reports whether starting d keeps the queue within its share of the concurrency and memory limits.
func (q *targetQueue) hasRoom(d *pending) bool {
	bytes := d.entry.Size
	for _, other := range q.busy {
		bytes += other.entry.Size
	}
	return len(q.busy) == 0 || len(q.busy) < maxHandling/queuePart && bytes <= maxHandlingBytes/queuePart
}

// isFreeFor reports whether a delivery that is not in a queue yet would be handed over at once. It is false for an ordered
// queue, whose deliveries must be saved first.
func (p *Pull) isFreeFor(q *targetQueue, d *pending) bool {
	return q.order == "" && p.next(q) < 0 && !q.isBusyWith(d.orderPath) && q.hasRoom(d)
}

// finish lets the next delivery with the same path follow.
func (q *targetQueue) finish(d *pending) {
	q.busy = slices.DeleteFunc(q.busy, func(other *pending) bool { return other == d })
}

// handling counts the deliveries in flight, and their bytes.
type handling struct {
	deliveries int
	bytes      int64
	last       *targetQueue // the queue that had the last turn
}

func (h handling) fits(size int64) bool {
	return h.deliveries == 0 || h.deliveries < maxHandling && h.bytes+size <= maxHandlingBytes
}

// canStart reports whether one more delivery of this size may be handed over now.
func (p *Pull) canStart(size int64) bool {
	if p.Serial && p.handling.last != nil && len(p.handling.last.busy) > 0 {
		return false
	}
	return p.handling.fits(size + p.keptBytes)
}

// enqueue makes a delivery ready in the queue of a target, if it is waiting for that target.
func (p *Pull) enqueue(d *pending, to string) {
	if d.target(to) == nil {
		return
	}
	at, q := d.progress(to), p.queueOf(d, to)
	if !at.queued {
		i, _ := slices.BinarySearchFunc(q.ready, d, q.compare)
		q.ready = slices.Insert(q.ready, i, d)
	}
	at.queued, at.paused = true, false
	p.noteOutage(q, d)
	p.schedule(q)
}

// dequeue takes a delivery out of the queues of the targets that it no longer waits for.
func (p *Pull) dequeue(d *pending) {
	for to, at := range d.at {
		if at.queued && !at.running && d.target(to) == nil {
			at.queued, at.paused = false, false
			q := p.queueOf(d, to)
			q.ready = slices.DeleteFunc(q.ready, func(other *pending) bool { return other == d })
			p.schedule(q)
		}
	}
}

// queueOf returns the queue of a delivery to a target.
func (p *Pull) queueOf(d *pending, to string) *targetQueue {
	key := queueKey{d.entry.HookHash, to}
	if p.queues[key] == nil {
		p.queues[key] = &targetQueue{queueKey: key, order: p.orderOf(key), probe: p.pauses.probe}
	}
	return p.queues[key]
}

// orderOf returns the order that a queue keeps.
func (p *Pull) orderOf(key queueKey) string {
	if hook := p.hooks.served[key.hookHash]; slices.Contains(hook.targets(), key.to) {
		return hook.Order
	}
	return ""
}

func (p *Pull) scheduleAll() {
	for _, q := range p.queues {
		p.schedule(q)
	}
}

// schedule gives a queue a turn if it has work.
func (p *Pull) schedule(q *targetQueue) {
	if !q.scheduled && !q.down && len(q.ready) > 0 {
		q.scheduled = true
		p.turns = append(p.turns, q)
	}
}

// startHandlers hands over deliveries as long as the limits allow it.
func (p *Pull) startHandlers(ctx context.Context) {
	for len(p.turns) > 0 {
		i := p.nextTurn()
		q := p.turns[i]
		at := p.next(q)
		works := at >= 0 && q.hasRoom(q.ready[at])
		if works && (!p.canStart(q.ready[at].entry.Size) || p.awaitsCommit(q, q.ready[at])) {
			return
		}
		p.turns = slices.Delete(p.turns, i, i+1)
		q.scheduled = false
		if works {
			d := q.ready[at]
			q.ready = slices.Delete(q.ready, at, at+1)
			p.startHandler(ctx, q, d)
			p.schedule(q)
		}
	}
}

// awaitsCommit makes a delivery due, and reports whether it must wait for the commit that Run makes next. To keep its order
// across a crash, an ordered queue starts nothing while any changes are unsaved.
func (p *Pull) awaitsCommit(q *targetQueue, d *pending) bool {
	if p.needsDue(q, d) {
		for _, other := range p.turns { // they share the commit
			p.makeDue(other, p.next(other))
		}
	}
	if q.order != "" {
		return len(p.unsaved.deliveries) > 0
	}
	t := d.target(q.to)
	return d.changed && t != nil && t.Due
}

// nextTurn returns the index in p.turns of the queue that goes next.
func (p *Pull) nextTurn() (next int) {
	if !p.Serial {
		return 0
	}
	for i, q := range p.turns {
		if len(q.ready) == 0 || q.down {
			return i
		}
		if q.ready[0].position < p.turns[next].ready[0].position {
			next = i
		}
	}
	return next
}

// startHandler hands a delivery to the target of a queue.
func (p *Pull) startHandler(ctx context.Context, q *targetQueue, d *pending) {
	if d.target(q.to) != nil {
		p.verifyLate(d)
		p.expire(d)
		p.checkPush(q, d)
		p.releaseResend(d)
	}
	t := d.target(q.to)
	if _, served := p.hooks.served[q.hookHash]; t == nil || !served && !t.Extra { // the hooks have changed, or it is too old or outdated
		d.progress(q.to).queued = false
		return
	}
	at := d.progress(q.to)
	at.running, at.hurry = true, nil
	q.busy = append(q.busy, d)
	p.handling.last = q
	size := d.entry.Size
	p.handling.deliveries++
	p.handling.bytes += size
	e := d.entry // a copy, because the handler runs beside the loop that changes the delivery
	delivery := Delivery{ID: e.ID, Hook: p.hookOf(&e), Received: receiptOf(e), Repeat: t.Marked, Superseded: t.Superseded, Expires: p.expiry(&e, t)}
	delivery.Verified = e.Verified != "" && e.Verified == delivery.Hook.Verify
	if d.request != nil {
		delivery.Request = *d.request
		delivery.Path = d.path
		p.freeRequest(d) // the handler may change it
	}
	if q.failedProbes == 0 { // a probe of an unreachable target is not shown as running
		p.Journal.SetRunning(e.ID, q.to, p.Now())
	}
	p.work(func() func() {
		r := p.callTarget(ctx, q.to, delivery, e, func(saved chan<- error) { p.saveStart(q, d, saved) })
		return func() {
			p.handling.deliveries--
			p.handling.bytes -= size
			at.queued, at.running = false, false
			p.endRun(d, q.to)
			p.settle(ctx, q, d, r)
		}
	})
}

// warnOfUntried logs the deliveries that a Pull with Once leaves untried behind one that has failed.
func (p *Pull) warnOfUntried(ctx context.Context) {
	for _, q := range p.queues {
		first := slices.IndexFunc(q.ready, func(d *pending) bool { return d.progress(q.to).paused })
		if ctx.Err() != nil || q.down || first < 0 {
			continue
		}
		untried := 0
		for _, d := range q.ready {
			if !d.progress(q.to).paused {
				untried++
			}
		}
		if e := q.ready[first].entry; untried > 0 {
			p.Log.Warn(fmt.Sprintf("deliveries are left untried: with order=strict they wait behind one that fails; holdmail hook drop %d ends its tries", e.Number),
				"hook", e.Hook, "untried", untried)
		}
	}
}
