package dispatch

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// These limit what Run keeps in memory, to about half a megabyte. Everything else waits in the index and the store.
const (
	maxQueues     = 64
	maxPerMailbox = 4 // one owner must not take all queues
	maxQueued     = 96

	// minSampleRate is the smallest fraction of the mailboxes that a scan makes queues for.
	minSampleRate = 1.0 / 1024

	// workersPerSlot is how many queues are worked on for each slot of Sender. Those that wait for a
	// slot make Sender end the slowest requests.
	workersPerSlot = 3
)

const (
	// scanPauseFactor is how long a scan of all notes waits after the last one, as a multiple of the time
	// that it took. It waits at least a tenth of the shortest delay, unless a target is taking envelopes.
	scanPauseFactor = 10
	// scanInterval is the longest time until all notes are read from the store again.
	scanInterval = time.Hour
)

// runner finds out what is to be done, and has workers do it.
type runner struct {
	*Service
	states    []*outboxState
	queues    map[queueKey]*queue
	mailboxes map[uint64]int // number of queues
	waiting   []*queue       // these queues wait for a worker
	workers   int
	ended     chan *queue // each worker sends its queue when it is done

	// now is when the scan began. A delay that ends during a scan must not let newer envelopes pass older ones.
	now time.Time

	scans             int       // number of scans of all notes
	leftOut           bool      // the last scan found envelopes that it could not queue
	next              time.Time // when the next scan of all notes begins
	earliest          time.Time // when it may begin, according to scanPauseFactor
	earliestIfSending time.Time // when it may begin for a target that is taking envelopes
	discardAt         time.Time // when a scan discards the indexes
	updated           time.Time // when they were last brought up to date
}

func newRunner(s *Service) *runner {
	maxWorkers := s.Slots * workersPerSlot
	return &runner{Service: s, states: s.newOutboxStates(), queues: map[queueKey]*queue{}, mailboxes: map[uint64]int{}, ended: make(chan *queue, maxWorkers)}
}

// Run sends envelopes until ctx ends. It then waits for the requests in progress to end, and for their
// results to be saved. It must not be called twice at the same time. If other relays have the same store, only
// one of them sends at a time.
func (s *Service) Run(ctx context.Context) {
	var g sync.WaitGroup
	defer g.Wait()
	recording, stop := context.WithCancel(context.WithoutCancel(ctx)) // it lasts until the last result is saved
	defer stop()
	g.Go(func() { s.keepRecords(recording) })
	if s.Peers == nil {
		s.sendAll(ctx)
		return
	}
	s.lease.needed = time.Now()
	for ctx.Err() == nil && s.awaitLease(ctx) {
		s.sendWithLease(ctx)
	}
}

// sendAll does what Run does for this relay alone. With a lease, it also returns when the outboxes stay empty.
func (s *Service) sendAll(ctx context.Context) {
	r := newRunner(s)
	var g sync.WaitGroup
	defer g.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case q := <-r.ended:
			r.end(q)
			r.refreshIndexes(ctx)
		case <-s.jobsStored:
			r.scanNew(ctx)
		case <-s.targetChanged:
			r.scanAt(r.earliest)
		case <-s.storeRestarted:
			r.discardAt = time.Time{}
			r.scanAt(r.earliest)
		case <-timer.C:
			r.scanAll(ctx)
		}
		for q := r.take(); q != nil; q = r.take() {
			r.workers++
			q.outbox.workers++
			g.Go(func() {
				s.work(ctx, q)
				r.ended <- q
			})
		}
		if s.mayRest(ctx, r.workers) {
			return
		}
		timer.Reset(time.Until(r.next))
	}
}

// take removes the next queue for a worker from waiting. It returns nil if there is none that may have one.
func (r *runner) take() *queue {
	allowed := slices.DeleteFunc(slices.Clone(r.waiting), func(q *queue) bool {
		return q.outbox.isFull(q.outbox.workers, q.health.limit(cap(r.ended)))
	})
	if len(allowed) == 0 {
		return nil
	}
	first := slices.MinFunc(allowed, func(a, b *queue) int { return cmp.Compare(a.health, b.health) })
	if r.workers >= first.health.limit(cap(r.ended)) {
		return nil
	}
	i := slices.Index(r.waiting, first)
	r.waiting = slices.Delete(r.waiting, i, i+1)
	return first
}

// remove frees the place of a queue.
func (r *runner) remove(q *queue) {
	delete(r.queues, q.key)
	q.outbox.queues--
	r.mailboxes[q.key.mailbox]--
	if r.mailboxes[q.key.mailbox] == 0 {
		delete(r.mailboxes, q.key.mailbox)
	}
}

// end is called when a worker has ended a queue.
func (r *runner) end(q *queue) {
	r.workers--
	q.outbox.workers--
	r.remove(q)
	if q.needsScan && len(q.ids) > 0 { // new envelopes must not pass those that may go on at once
		r.leftOut = true
	}
	if q.needsScan || r.leftOut {
		r.scanAt(r.earliest)
	}
	if q.stopped {
		r.scanAt(q.retryAt)
	} else if q.sent && r.leftOut && r.earliestIfSending.Before(r.next) {
		r.next = r.earliestIfSending
	}
}

// scanAt makes the next scan of all notes happen at t, or as soon after it as scanPauseFactor allows, unless
// one happens earlier.
func (r *runner) scanAt(t time.Time) {
	if t.Before(r.earliest) {
		t = r.earliest
	}
	if t.Before(r.next) {
		r.next = t
	}
}

// scanAll looks at all notes.
func (r *runner) scanAll(ctx context.Context) {
	start := time.Now()
	if !start.Before(r.discardAt) {
		r.discardIndexes()
		r.discardAt = start.Add(scanInterval)
	}
	r.scans++
	r.leftOut, r.next, r.now, r.updated = false, r.discardAt, start, start
	for _, l := range r.states {
		l.beginScan()
		r.scanIndex(ctx, l)
	}
	end := time.Now()
	r.earliestIfSending = end.Add(scanPauseFactor * end.Sub(start))
	r.earliest = end.Add(max(scanPauseFactor*end.Sub(start), r.delays.unit/10))
	if r.leftOut && len(r.queues) == 0 { // no end of a queue causes the next scan
		r.next = r.earliest
	}
	if r.next.Before(r.earliest) {
		r.next = r.earliest
	}
}

// scanIndex looks at all notes of an outbox: those in its index, and then those that do not fit into it.
func (r *runner) scanIndex(ctx context.Context, l *outboxState) {
	full := false
	l.needsFullScan = true
	err := l.index.use(ctx, false, func(x *indexed) {
		l.last, l.needsFullScan, full = x.last, false, x.full
		for _, b := range x.backlogs {
			r.schedule(l, b, x.now(), true)
		}
	})
	if err != nil {
		r.retryScan(ctx, time.Now(), err)
	} else if full {
		r.scan(ctx, l, true)
	}
}

// scanNew looks at the notes that have arrived since the last scan.
func (r *runner) scanNew(ctx context.Context) {
	found := false
	r.now = time.Now()
	for _, l := range r.states {
		if l.needsFullScan { // new envelopes must not pass older ones
			r.scanAt(r.earliest)
			continue
		}
		before := l.last
		r.scan(ctx, l, false)
		found = found || l.last != before
	}
	if found {
		r.refreshIndexes(ctx)
	}
}

// refreshIndexes brings the indexes up to date now and then, because the store remembers only its last changes.
func (r *runner) refreshIndexes(ctx context.Context) {
	if time.Since(r.updated) < r.delays.unit/10 {
		return
	}
	for _, l := range r.states {
		_ = l.index.use(ctx, false, func(*indexed) {}) // the next call tries again
	}
	r.updated = time.Now()
}

// scan looks at the notes in the store behind the last one that was seen. all means that it is part of a scan of all notes.
func (r *runner) scan(ctx context.Context, l *outboxState, all bool) {
	for n, err := range l.Notes.Notes(ctx, l.last) {
		if err != nil {
			r.retryScan(ctx, time.Now(), err)
			return
		}
		l.last = n.ID
		if j, ok := r.jobOf(n); ok {
			for b := range r.backlogsOf(n, j) {
				r.schedule(l, b, 0, all)
			}
		}
	}
}

// schedule queues the envelopes of a backlog for which something can be done now. age is the value of index.now.
func (r *runner) schedule(l *outboxState, b *backlog, age time.Duration, all bool) {
	if b.deadLetters {
		return
	}
	now, w := r.now, r.delaysOf(b.key)
	untried := func(e entry) bool { return !w.own.tried.has(e.id) }
	if !w.until(math.MaxInt64).IsZero() && slices.ContainsFunc(b.entries, untried) {
		r.delays.shortenForUntried(b.key, !all)
		r.delays.shortenForUntried(b.key.allMailboxes(), !all)
		w = r.delaysOf(b.key)
	}
	if w.all.until.After(now) {
		r.delays.inherit(b.key, w.all)
		w = r.delaysOf(b.key)
	}
	actionAt := func(e *entry) time.Time { return r.timingOf(&w, e, now.Add(e.expires-age)).next() }
	if at := actionAt(&b.mostUrgent); at.After(now) && w.own.appliesTo(b.mostUrgent.size) {
		r.scanAt(at)
		return
	}
	for i := range b.entries {
		switch at := actionAt(&b.entries[i]); {
		case at.After(now), !at.IsZero() && !all: // older envelopes wait for this target
			r.scanAt(at)
		case !all && r.leftOut: // an older envelope for the same target may have been left out
			r.scanAt(r.earliest)
		case !r.queue(l, b.entries[i].id, b.key, all):
			r.leftOut = true
			return
		}
	}
}

// retryScan makes a scan that has failed happen again.
func (r *runner) retryScan(ctx context.Context, now time.Time, err error) {
	if errors.Is(err, storage.ErrUnavailable) { // the store logs that
		r.scanAt(now.Add(r.delays.unit / 2))
		return
	}
	if ctx.Err() == nil {
		r.Log.Warn("looking for envelopes to send to other relays", "cause", err)
	}
	r.scanAt(now.Add(time.Minute))
}

// queue adds an envelope to the queue for one of its targets, and reports whether there was space.
func (r *runner) queue(l *outboxState, id string, key queueKey, all bool) bool {
	q := r.queues[key]
	if q == nil {
		health := r.delays.health(key)
		if r.mailboxes[key.mailbox] >= maxPerMailbox || health != reliable && !r.isSampled(key.mailbox, l.sampleRate) {
			return false
		}
		if len(r.queues) >= health.limit(maxQueues) || l.isFull(l.queues, health.limit(maxQueues)) {
			l.tooManyQueues = true
			return false
		}
		q = &queue{key: key, outbox: l, health: health, scan: r.scans}
		r.queues[key] = q
		l.queues++
		r.mailboxes[key.mailbox]++
		r.waiting = append(r.waiting, q)
	}
	// A scan of all notes finds again what is in the queues that were there before it.
	if all && q.scan != r.scans || !q.partial && !q.add(id) {
		q.partial = true
	}
	return !q.partial
}

// isSampled reports whether this scan makes queues for a mailbox. If there are too many, each mailbox has the same
// chance in every scan. Otherwise the oldest envelopes would take all places, and an attacker could fill the
// outbox with envelopes for targets that hang.
func (r *runner) isSampled(mailbox uint64, rate float64) bool {
	type draw struct {
		mailbox uint64
		scan    int
	}
	return float64(maphash.Comparable(r.seed, draw{mailbox, r.scans})) <= rate*math.MaxUint64
}

// Another protocol may use a quarter of the queues and the workers, so that mail always has most.
const otherProtocolDivisor = 4

// outboxState is an outbox, and what a runner knows about it. Workers use only the outbox and the index.
type outboxState struct {
	Outbox
	index         *index
	otherProtocol bool // it is one of Options.Others
	queues        int
	workers       int

	last          string  // id of the newest note that was seen
	needsFullScan bool    // no scan of all notes has happened yet, or the last one has failed
	tooManyQueues bool    // the last scan left envelopes out because there were too many queues
	sampleRate    float64 // a scan makes queues for this fraction of the mailboxes, which isSampled chooses
}

func (s *Service) newOutboxStates() (states []*outboxState) {
	for i, o := range s.outboxes() {
		states = append(states, &outboxState{Outbox: o, index: s.indexes()[i], otherProtocol: i > 0, needsFullScan: true, sampleRate: 1})
	}
	return states
}

// isFull reports whether an outbox that uses this many of all queues or workers has reached its limit.
func (l *outboxState) isFull(used, all int) bool {
	return l.otherProtocol && used*otherProtocolDivisor >= all
}

// beginScan adapts sampleRate to the last scan of all notes.
func (l *outboxState) beginScan() {
	if l.tooManyQueues {
		l.sampleRate = max(l.sampleRate/2, minSampleRate)
	} else {
		l.sampleRate = min(l.sampleRate*2, 1)
	}
	l.tooManyQueues = false
}
