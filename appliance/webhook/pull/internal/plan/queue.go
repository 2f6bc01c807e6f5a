package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const (
	maxHandling      = 64       // deliveries that are with handlers at the same time
	maxHandlingBytes = 64 << 20 // limits their bodies and the kept requests together; a single one may be larger
	queuePart        = 4        // one queue may use a quarter of each limit above
)

// queueKey names a target of a hook.
type queueKey struct{ hookHash, to string }

// queue hands the deliveries of one hook to one target, one at a time for each path. A delivery that waits for its retry
// does not stop the others, unless the order is strict.
type queue struct {
	queueKey
	order     string        // the order of the hook, or "" for a target that the hook does not have
	ready     []*job        // these wait for the target, in the order of compareJobs
	busy      []*job        // these are with the handler, or their results are not saved yet
	scheduled bool          // it is in Plan.turns
	wake      time.Duration // its time in Plan.sleeping, or 0
	pushes    openPushes    // nil until Plan.openPushesOf has read them
	took      time.Duration // how long the last try took
	problem   string        // what is wrong with the target now, or ""

	failedProbes int           // how often the target was not reached since its last response
	probeAt      time.Duration // until when it is down
	reachedAt    time.Duration // when it last came back
	outage       retry.Outage  // it lasts as long as failedProbes is above 0

	failed  map[*job]bool // these wait, and have failed since the target last accepted a delivery
	pauses  int           // how many pauses the whole queue has made since the target began to fail for all
	retryAt time.Duration // when the last of them ends
}

// job is a delivery at a target for which it waits, or that has it.
type job struct {
	d       *pending
	q       *queue
	queued  bool // it is in q.ready
	running bool // the handler has it
	pause
}

// target returns the entry of the job's target. It is nil only if the owner has ended the wait of a running job.
func (j *job) target() *journal.Target { return j.d.target(j.q.to) }

// jobOf returns the job of a delivery at a target.
func (p *Plan) jobOf(d *pending, to string) *job {
	if i := slices.IndexFunc(d.jobs, func(j *job) bool { return j.q.to == to }); i >= 0 {
		return d.jobs[i]
	}
	j := &job{d: d, q: p.queueOf(d, to)}
	d.jobs = append(d.jobs, j)
	return j
}

// queueOf returns the queue of a delivery to a target.
func (p *Plan) queueOf(d *pending, to string) *queue {
	key := queueKey{d.entry.HookHash, to}
	if p.byKey[key] == nil {
		p.byKey[key] = &queue{queueKey: key, order: p.orderOf(key)}
		p.queues = append(p.queues, p.byKey[key])
	}
	return p.byKey[key]
}

// compareJobs orders the jobs of a queue. If the hook has an order, a sender's URL challenge is exempt, and comes first.
// Unless the order is strict, first tries come before retries, and those in the order in which their pauses end.
func compareJobs(a, b *job) int {
	switch order := a.q.order; {
	case order == "":
		return cmp.Or(cmp.Compare(a.ends, b.ends), a.d.position-b.d.position)
	case a.d.filtered.Challenge && !b.d.filtered.Challenge:
		return -1
	case b.d.filtered.Challenge && !a.d.filtered.Challenge:
		return 1
	case order == Latest && a.ends != b.ends:
		return cmp.Compare(a.ends, b.ends)
	}
	return compareArrival(a.d, b.d)
}

// compareTurns orders the retries of a target that fails for all. One that has failed less often is more likely to pass.
func compareTurns(a, b *job) int {
	return cmp.Or(a.target().Tries-b.target().Tries, cmp.Compare(a.ends, b.ends))
}

// next returns the index of the job that a queue can start now. If there is none, it returns -1, and when there is one if
// only time passes.
func (p *Plan) next(q *queue) (index int, wake time.Duration) {
	if p.isDown(q) {
		return -1, q.probeAt
	}
	_, gathers := p.gathering[q.hookHash]
	gathers = gathers && q.order == Latest
	type line struct{ path, visit string }
	stopped := map[line]bool{} // the paths that are blocked by a retry
	index, wake = -1, Never
	for i, j := range q.ready {
		d, isStrict := j.d, q.order == Strict
		switch {
		case stopped[line{d.orderPath, ""}], stopped[line{d.orderPath, d.visit()}], p.isBusy(q, d):
			continue
		case gathers && !d.filtered.Challenge && !d.urgent:
			continue
		case !p.isReady(j):
			wake = min(wake, p.readyAt(j))
			if !isStrict && !d.filtered.Challenge && j.ends > p.now.Awake {
				return index, wake // the pauses of the rest end later
			}
		case p.yieldsToFix(j, q.ready[i+1:]):
		case !p.needsTurn(j):
			return i, wake
		case index < 0 || compareTurns(j, q.ready[index]) < 0:
			index = i
		}
		if isStrict && !d.filtered.Challenge {
			stopped[line{d.orderPath, d.visit()}] = true
		}
	}
	return index, wake
}

// isBusy reports whether a delivery with the path of d is with the target of a queue, or with the target that it replaces.
func (p *Plan) isBusy(q *queue, d *pending) bool {
	return slices.ContainsFunc(q.busy, func(j *job) bool { return j.d.orderPath == d.orderPath }) ||
		slices.ContainsFunc(p.leaving, func(j *job) bool { return j.d.sharesPath(d) && j.d.lacks(q.to) })
}

// hasRoom reports whether starting d keeps the queue within its share of the concurrency and memory limits.
func (q *queue) hasRoom(d *pending) bool {
	bytes := d.entry.Size
	for _, other := range q.busy {
		bytes += other.d.entry.Size
	}
	fits := len(q.busy) < maxHandling/queuePart && bytes <= maxHandlingBytes/queuePart
	return len(q.busy) == 0 || fits
}

// isFreeFor reports whether a delivery that is not in a queue yet would be handed over at once. It is false for an ordered
// queue, whose deliveries must be saved first.
func (p *Plan) isFreeFor(q *queue, d *pending) bool {
	if q.order != "" || p.isBusy(q, d) || !q.hasRoom(d) {
		return false
	}
	next, _ := p.next(q)
	return next < 0
}

// finish lets the next delivery with the same path follow.
func (p *Plan) finish(j *job) {
	j.q.busy = without(j.q.busy, j)
	p.schedule(j.q)
	p.followHook(j)
}

func without[T comparable](all []T, one T) []T {
	if i := slices.Index(all, one); i >= 0 {
		return slices.Delete(all, i, i+1)
	}
	return all
}

// handling counts the deliveries in flight, and their bytes.
type handling struct {
	deliveries int
	bytes      int64
	last       *queue // the queue that had the last turn
}

// canStart reports whether one more delivery of this size may be handed over now.
func (p *Plan) canStart(size int64) bool {
	h := p.handling
	if p.Serial && h.last != nil && len(h.last.busy) > 0 {
		return false
	}
	fits := h.deliveries < maxHandling && h.bytes+size+p.keptBytes <= maxHandlingBytes
	return h.deliveries == 0 || fits
}

// goesTo reports whether a delivery waits for a target that its hook has, or that the owner has chosen for it.
func (p *Plan) goesTo(d *pending, to string) bool {
	t := d.target(to)
	return t != nil && (t.Extra || p.rules[d.entry.HookHash].has(to))
}

// enqueue puts a delivery into the queue of each target that it goes to, at the place that its stored pause gives it.
func (p *Plan) enqueue(d *pending) {
	for t := range d.waiting() {
		if !p.goesTo(d, t.To) || d.isRunningAt(t.To) {
			continue
		}
		j := p.jobOf(d, t.To)
		q, ends := j.q, j.ends
		p.readPause(j)
		if j.ends != ends {
			j.leaveQueue()
		}
		if !j.queued {
			i, _ := slices.BinarySearchFunc(q.ready, j, compareJobs)
			q.ready, j.queued = slices.Insert(q.ready, i, j), true
		}
		p.noteOutage(q, d)
		p.schedule(q)
	}
}

func (j *job) leaveQueue() {
	if j.queued {
		j.q.ready, j.queued = without(j.q.ready, j), false
	}
}

// dequeue takes a delivery out of the queues of the targets that it no longer goes to.
func (p *Plan) dequeue(d *pending) {
	d.jobs = slices.DeleteFunc(d.jobs, func(j *job) bool {
		if j.running || p.goesTo(d, j.q.to) {
			return false
		}
		if j.queued { // otherwise finish schedules the queue
			j.leaveQueue()
			p.schedule(j.q)
		}
		delete(j.q.failed, j)
		return true
	})
}

func (p *Plan) scheduleAll() {
	for _, q := range p.queues {
		p.schedule(q)
	}
}

// schedule gives a queue a turn if it has deliveries.
func (p *Plan) schedule(q *queue) {
	if q.wake != 0 {
		p.sleeping, q.wake = without(p.sleeping, q), 0
	}
	if !q.scheduled && len(q.ready) > 0 {
		q.scheduled = true
		p.turns = append(p.turns, q)
	}
}

// startTries hands over deliveries as long as the limits allow it.
func (p *Plan) startTries() {
	for len(p.turns) > 0 {
		i := p.nextTurn()
		q := p.turns[i]
		at, wake := p.next(q)
		works := at >= 0 && q.hasRoom(q.ready[at].d)
		if works && (!p.canStart(q.ready[at].d.entry.Size) || p.awaitsCommit(q.ready[at])) {
			return
		}
		p.turns, q.scheduled = slices.Delete(p.turns, i, i+1), false
		switch {
		case works:
			p.start(q.ready[at])
			p.schedule(q)
		case at < 0 && wake != Never && len(q.ready) > 0:
			p.sleeping, q.wake = append(p.sleeping, q), wake
		}
	}
}

// awaitsCommit makes a delivery due, and reports whether it must wait for the next commit. To keep its order across a
// crash, an ordered queue starts nothing while any changes are unsaved.
func (p *Plan) awaitsCommit(j *job) bool {
	if p.needsDue(j) {
		for _, other := range p.turns { // they share the commit
			first, _ := p.next(other)
			p.makeDue(other, first)
		}
	}
	if j.q.order != "" {
		return len(p.unsaved.deliveries) > 0
	}
	return j.d.changed && j.target().Due
}

// nextTurn returns the index in p.turns of the queue that goes next.
func (p *Plan) nextTurn() (next int) {
	if !p.Serial {
		return 0
	}
	oldest := p.arrivals + 1
	for i, q := range p.turns {
		at, _ := p.next(q)
		if at < 0 {
			return i
		}
		if position := q.ready[at].d.position; position < oldest {
			next, oldest = i, position
		}
	}
	return next
}

// Try hands a delivery to a target.
type Try struct {
	Entry   journal.Entry
	Target  journal.Target
	Request *webhook.Request // nil if it must be read from the journal
	Path    string           // the clean path of Request
	Expires time.Time        // when the delivery gets too old for the target, or zero
	IsProbe bool             // the target could not be reached before
}

// start hands a delivery to its target, unless a last check withholds it.
func (p *Plan) start(j *job) {
	d, q := j.d, j.q
	p.verifyLate(d)
	p.expire(d)
	p.checkPush(q, d)
	p.releaseResend(d)
	t := j.target()
	if t == nil {
		return
	}
	j.leaveQueue()
	j.running = true
	q.busy = append(q.busy, j)
	p.handling = handling{p.handling.deliveries + 1, p.handling.bytes + d.entry.Size, q}
	p.step.Tries = append(p.step.Tries, Try{d.copy(), *t, d.request, d.path, p.expiry(&d.entry, t), q.failedProbes > 0})
	p.freeRequest(d) // the handler may change it
}

// WarnOfUntried adds a notice for the deliveries that a Plan with Once leaves untried behind one that has failed.
func (p *Plan) WarnOfUntried() {
	isPaused := func(j *job) bool { return j.ends == Never }
	for _, q := range p.queues {
		first := slices.IndexFunc(q.ready, isPaused)
		untried := len(slices.DeleteFunc(slices.Clone(q.ready), isPaused))
		if p.isDown(q) || first < 0 || untried == 0 {
			continue
		}
		e := q.ready[first].d.entry
		text := fmt.Sprintf("deliveries are left untried: with order=strict they wait behind one that fails; holdmail hook drop %d ends its tries", e.Number)
		p.step.Notices = append(p.step.Notices, Notice{Warn, text, []any{"hook", e.Hook, "untried", untried}})
	}
}
