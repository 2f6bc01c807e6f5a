package dispatch

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/storage"
)

// delivery is an envelope on its way to one target.
type delivery struct {
	storage.NotedEnvelope
	job
	queue *queue
	to    int  // index of job.Plan.Targets
	probe bool // probeWithNewer is trying it

	expires time.Time // when Left is over
}

func (d delivery) target() target { return d.Plan.Targets[d.to] }

// timing returns when something can be done for a delivery.
func (s *Service) timing(d delivery) timing {
	w := s.delaysOf(d.queue.key)
	return s.timingOf(&w, &entry{id: d.ID, receivedMicros: d.Received.UnixMicro(), size: d.Size, waitRule: d.waitRuleFor(d.to)}, d.expires)
}

// work sends the envelopes of a queue, until one of them must wait.
func (s *Service) work(ctx context.Context, q *queue) {
	for id, ok := q.next(); ok; id, ok = q.next() {
		if ctx.Err() != nil || !s.deliver(ctx, id, q) {
			q.stopped = true
			return
		}
	}
}

// deliver tries to bring an envelope to the target of a queue, and saves the result. It reports whether
// the next envelope of the queue can follow.
func (s *Service) deliver(ctx context.Context, id string, q *queue) (next bool) {
	d, err := s.load(ctx, id, q)
	if err != nil {
		return s.loadFailed(id, q, err) == gone
	}
	if time.Now().Before(s.timing(d).tryAt) {
		return s.skip(ctx, d)
	}
	switch s.attempt(ctx, d) {
	case taken, gone:
		return true
	case stopped:
		return false
	}
	return s.skip(ctx, d) || s.probeWithNewer(ctx, d)
}

// load returns an envelope if it is due at the target of a queue, and otherwise storage.ErrGone.
func (s *Service) load(ctx context.Context, id string, q *queue) (d delivery, err error) {
	d.queue = q
	if d.NotedEnvelope, err = q.outbox.Notes.Noted(ctx, id); err != nil {
		return d, err
	}
	d.expires = time.Now().Add(d.Left)
	d.Body = leasedBody{d.Body, s.lease}
	if d.job, err = parseJob(d.Note); err != nil {
		return d, err
	}
	for _, d.to = range d.due(d.Left) {
		if d.Left >= expiryMargin && s.keyFor(d.job, d.to) == q.key {
			return d, nil
		}
	}
	q.needsScan = true // another target may be due
	return d, storage.ErrGone
}

// outcome is what has become of an envelope in a queue.
type outcome int

const (
	taken     outcome = iota // the target has accepted it
	gone                     // it has left the queue for another reason
	stopped                  // something in this relay has stopped the try
	postponed                // the target has failed, and is tried again later
)

// loadFailed handles an error of load.
func (s *Service) loadFailed(id string, q *queue, err error) outcome {
	if errors.Is(err, storage.ErrGone) {
		q.outbox.index.markChanged(id)
		return gone
	}
	f := failureOf(err)
	f.envelope = id
	s.delays.extend(q.key, unreachableBackoff, f, 0, 0)
	return stopped
}

// attempt sends an envelope once, unless it is on its way to a competing target, and saves the result.
func (s *Service) attempt(ctx context.Context, d delivery) outcome {
	if !d.Plan.hasCompetingTargets() {
		return s.attemptNow(ctx, d)
	}
	release, ok := s.claims.take(claim{d.queue.outbox, d.ID})
	if !ok {
		d.queue.needsScan = true
		return gone
	}
	defer release()
	now, err := s.load(ctx, d.ID, d.queue) // a competing target may have just taken it
	if err != nil {
		return s.loadFailed(d.ID, d.queue, err)
	}
	now.probe = d.probe
	return s.attemptNow(ctx, now)
}

var errTooSlow = &safehttp.Failure{Party: safehttp.Relay, Message: "the endpoint did not answer in time"}

func (s *Service) attemptNow(ctx context.Context, d delivery) outcome {
	start := time.Now()
	limited, cancel := context.WithTimeout(ctx, d.waitRuleFor(d.to).tryTimeout(d.Size, d.Left))
	defer cancel()
	err := s.send(limited, d)
	switch {
	case err == nil:
		s.delays.clear(d.queue.key, d.Size)
		s.delays.clear(d.queue.key.allMailboxes(), d.Size)
		s.failures.worked(d.Mailbox, d.target().service)
		d.queue.sent = true
		return taken
	case ctx.Err() != nil, errors.Is(err, errLeaseOver), errors.Is(err, ErrPaused):
		return stopped // the cause is here, and must not count against the target
	case errors.Is(err, storage.ErrDamaged):
		s.Log.Error("an envelope is damaged, and is not sent on", "cause", err)
		s.failures.failed(d.Mailbox, d.target().service, storage.ErrDamaged.Error())
		return goneIf(s.save(ctx, d, nil)) // no other target could get it either
	case limited.Err() != nil:
		err = errTooSlow
	}
	s.Log.Debug("an envelope could not be sent on", "to", d.target().ID, "cause", err)
	f := failureOf(err)
	if f.working { // the parts of a file exhaust its rate limit again and again, which must not make each delay longer
		s.delays.clear(d.queue.key, d.Size)
	}
	switch {
	case f.unconfirmed:
		return goneIf(s.fail(ctx, d, (*plan).markUnconfirmed, f.reason))
	case f.final && d.target().State != refused:
		return goneIf(s.fail(ctx, d, (*plan).refuse, f.reason))
	case f.final:
		f.backoff = rejectedBackoff
	}
	s.postpone(d, f, time.Since(start))
	return postponed
}

func goneIf(saved bool) outcome {
	if saved {
		return gone
	}
	return stopped
}

// postpone makes a target wait after the failure of a try that took so long.
func (s *Service) postpone(d delivery, f failure, took time.Duration) {
	size := int64(0)
	if f.backoff == rejectedBackoff {
		size = d.Size
	}
	f.envelope = d.ID
	f.received = d.Received
	f.probe = d.probe
	f.hung = took >= hangTime && f.silent || took >= restartTime
	d.queue.needsScan = true // smaller envelopes may follow, and others may expire before the next try
	s.failures.delayed(d.Mailbox, d.target().service, f.reason)
	s.delays.extend(d.queue.key, f.backoff, f, size, took+time.Duration(d.target().WaitedSeconds)*time.Second)
	if f.allMailboxes && !d.queue.key.lowPriority {
		s.delays.extend(d.queue.key.allMailboxes(), otherMailboxesBackoff, f, 0, 0)
	}
}

// hangTime is how long a target may keep an envelope without an answer, before it counts as hanging.
const hangTime = 3 * time.Second

// minLifeForProbe is the time that an envelope must have left to wait for the try of another one, unless its plan has gone on.
const minLifeForProbe = 2 * time.Minute

// probeWithNewer tries a newer envelope after d has failed, if their queue has failed before. It chooses another one each
// time, and reports whether the target has taken it. The fault is then with d, which gets a low
// priority. After an outage the order is therefore kept, unless it ends between the two tries.
func (s *Service) probeWithNewer(ctx context.Context, d delivery) bool {
	known := s.delays.get(d.queue.key, d.Size)
	id, ok := d.queue.peek(known)
	if !ok || known.tries < 2 || known.retryAfter > 0 || d.target().State == trying && time.Until(d.expires) < minLifeForProbe {
		return false
	}
	if known.hung { // one probe runs at a time, so that targets that hang get few more slots
		if !s.probing.TryLock() {
			return false
		}
		defer s.probing.Unlock()
	}
	newer, err := s.load(ctx, id, d.queue)
	newer.probe = true
	if err != nil || s.attempt(ctx, newer) != taken {
		return false
	}
	if d.queue.key.lowPriority {
		return true
	}
	s.delays.clear(d.queue.key, d.Size)
	return s.save(ctx, d, func(p *plan) {
		p.lowerPriority(d.to)
		p.recordWait(d.to, time.Since(known.since))
	})
}

// skip lets the plan go on without a target that it has waited for too long, and reports whether it did.
//
// Otherwise it saves for how long the plan has waited, so that restarts do not put the end off. To spare the
// disk, it saves only an eighth of the timeout at a time. The wait for a standby is over after a few tries, and each is saved.
func (s *Service) skip(ctx context.Context, d delivery) bool {
	t := s.timing(d)
	p := d.waitRuleFor(d.to)
	delay := s.delays.get(d.queue.key, d.Size)
	d.queue.retryAt = t.next()
	switch now := time.Now(); {
	case delay.since.IsZero():
		return false
	case now.After(d.expires.Add(-expiryMargin)), p.timedOut && !t.skipAt.IsZero():
		return s.drop(ctx, d, delay.reason)
	case !p.canTimeOut:
		return false
	case now.Before(t.skipAt):
	case d.Plan.standby(d.to) >= 0:
		return s.fail(ctx, d, (*plan).useStandby, delay.reason)
	default:
		return s.fail(ctx, d, (*plan).giveUp, delay.reason)
	}
	waited := time.Since(delay.since)
	saved := time.Duration(d.target().WaitedSeconds) * time.Second
	step := time.Second
	if p.skipWhen == skipAfterTimeout {
		step = max(s.RouteTimeout/8, step)
	}
	if waited-saved >= step {
		s.save(ctx, d, func(p *plan) { p.recordWait(d.to, waited) })
	}
	return false
}

// claimWait is how long a worker waits for the try of another one, before it goes on with its next envelope.
const claimWait = time.Second

// claim names an envelope that is on its way to one of several targets, of which not all should get it.
type claim struct {
	outbox *outboxState
	id     string
}

// claims lets one worker at a time send such an envelope. It is safe for concurrent use.
type claims struct {
	mu   sync.Mutex // guards held
	held map[claim]chan struct{}
}

// take reports false if another worker keeps the claim for longer than claimWait.
func (all *claims) take(c claim) (release func(), ok bool) {
	timeout := time.After(claimWait)
	for other := all.takeNow(c); other != nil; other = all.takeNow(c) {
		select {
		case <-other:
		case <-timeout:
			return nil, false
		}
	}
	return func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		close(all.held[c])
		delete(all.held, c)
	}, true
}

// takeNow takes a claim, or returns the channel that its holder will close.
func (all *claims) takeNow(c claim) (other <-chan struct{}) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if held, ok := all.held[c]; ok {
		return held
	}
	if all.held == nil {
		all.held = map[claim]chan struct{}{}
	}
	all.held[c] = make(chan struct{})
	return nil
}
