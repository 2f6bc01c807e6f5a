package dispatch

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/storage"
)

// delivery is an envelope on its way to one target.
type delivery struct {
	storage.NotedEnvelope
	job
	queue *queue
	to    int // index of job.Plan.Targets

	expires time.Time // when Left is over
}

func (d delivery) target() target { return d.Plan.Targets[d.to] }

// waits are the delays that apply to a queue: its own, and that of all envelopes for its target.
type waits struct{ own, all delay }

func (s *Service) waitsOf(key queueKey) waits {
	return waits{s.delays.of(key, math.MaxInt64), s.delays.of(key.everyone(), math.MaxInt64)}
}

// tryAt returns when the target can be tried again with an envelope of this size. The time is zero if no such envelope
// waits.
func (w *waits) tryAt(size int64) time.Time {
	own, all := w.own.of(size), w.all.of(size)
	if own.until.Before(all.until) {
		return all.until
	}
	return own.until
}

// tryAt is waits.tryAt for the queue with a key.
func (s *Service) tryAt(key queueKey, size int64) time.Time {
	w := s.waitsOf(key)
	return w.tryAt(size)
}

// actionAt returns when something can be done for an envelope in a queue: when the target can be tried again
// or, if the plan can go on without the target, when that happens.
func (s *Service) actionAt(w *waits, size int64, expires time.Time, p patience) time.Time {
	at, since := w.tryAt(size), w.own.of(size).since
	if since.IsZero() {
		return at
	}
	if p.late && at.After(expires) { // skip gives the copy up
		return since
	}
	if late := s.lateAt(since, expires, p); p.canBeLate && late.Before(at) {
		return late
	}
	return at
}

// lateAt returns when a plan goes on without a target that it has waited for since then. An envelope that expires soon
// keeps half of its time for its recipient to fetch it here, and shares the rest among the targets that are left.
func (s *Service) lateAt(since, expires time.Time, p patience) time.Time {
	return since.Add(min(s.RouteTimeout, expires.Sub(since)/2/(1+time.Duration(p.untried))))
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
	switch {
	case errors.Is(err, storage.ErrGone):
		q.outbox.index.touch(id)
		return true
	case err != nil:
		s.delays.extend(q.key, unreachable, failureOf(err), 0, 0)
		return false
	}
	if time.Now().Before(s.tryAt(q.key, d.Size)) {
		return s.skip(ctx, d)
	}
	err = s.send(ctx, d)
	switch {
	case err == nil:
		s.delays.end(q.key, d.Size)
		s.delays.end(q.key.everyone(), d.Size)
		s.troubles.worked(d.Mailbox, d.target().service)
		q.sent = true
		return true
	case ctx.Err() != nil, errors.Is(err, errLeaseOver), errors.Is(err, ErrPaused):
		return false
	case errors.Is(err, storage.ErrDamaged):
		s.Log.Error("an envelope is damaged, and is not sent on", "cause", err)
		s.troubles.failed(d.Mailbox, d.target().service, storage.ErrDamaged.Error())
		return s.save(ctx, d, nil)
	}
	s.Log.Debug("an envelope could not be sent on", "to", d.target().ID, "cause", err)
	f := failureOf(err)
	if f.final {
		return s.fail(ctx, d, f)
	}
	s.postpone(d, f)
	return s.skip(ctx, d)
}

// fail saves that a target does not get an envelope, as save does.
func (s *Service) fail(ctx context.Context, d delivery, f failure) bool {
	record := (*plan).refuse
	if f.doubted {
		record = (*plan).doubt
	}
	s.troubles.failed(d.Mailbox, d.target().service, f.reason)
	return s.save(ctx, d, func(p *plan) { record(p, d.to, explain(d.target().service, f.reason)) })
}

// load returns an envelope if it is due at the target of a queue, and otherwise storage.ErrGone. In the
// last second before it expires, an envelope is not sent any more.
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
		if d.Left >= time.Second && s.keyOf(d.Mailbox, d.target().service) == q.key {
			return d, nil
		}
	}
	q.moved = true // it may be the turn of another target
	return d, storage.ErrGone
}

// postpone makes a target wait after a failure.
func (s *Service) postpone(d delivery, f failure) {
	size := int64(0)
	if f.backoff == unwilling {
		size = d.Size
	}
	d.queue.moved = true // smaller envelopes may follow, and others may expire before the next try
	s.troubles.delayed(d.Mailbox, d.target().service, f.reason)
	s.delays.extend(d.queue.key, f.backoff, f, size, time.Duration(d.target().Waited)*time.Second)
	if f.everyone {
		s.delays.extend(d.queue.key.everyone(), suspect, f, 0, 0)
	}
}

// skip lets the plan go on without a target that it has waited for too long, and reports whether it did.
//
// Otherwise it saves for how long the plan has waited, so that restarts do not put the end off. It saves
// only an eighth of the timeout at a time, to spare the disk.
func (s *Service) skip(ctx context.Context, d delivery) bool {
	w, p := s.waitsOf(d.queue.key), d.patienceWith(d.to)
	delay := w.own.of(d.Size)
	d.queue.retryAt = s.actionAt(&w, d.Size, d.expires, p)
	switch {
	case delay.since.IsZero():
		return false
	case p.late && w.tryAt(d.Size).After(d.expires): // it would expire unseen
		return s.fail(ctx, d, failure{reason: delay.reason})
	case !p.canBeLate:
		return false
	case !time.Now().Before(s.lateAt(delay.since, d.expires, p)):
		d.queue.moved = true // the target is tried again later if a copy is missing
		return s.giveUp(ctx, d, delay.reason)
	}
	waited, saved := time.Since(delay.since), time.Duration(d.target().Waited)*time.Second
	if waited-saved >= max(s.RouteTimeout/8, time.Second) {
		s.save(ctx, d, func(p *plan) { p.Targets[d.to].Waited = int(waited / time.Second) })
	}
	return false
}

// giveUp lets the plan go on without a target, as save does.
func (s *Service) giveUp(ctx context.Context, d delivery, reason string) bool {
	report := s.troubles.delayed
	saved := s.save(ctx, d, func(p *plan) {
		if p.giveUp(d.to, explain(d.target().service, reason)); !p.triesAgain(d.to) {
			report = s.troubles.failed
		}
	})
	if saved {
		report(d.Mailbox, d.target().service, reason)
	}
	return saved
}

// save saves a result, and reports whether that worked. If not, the target must wait, or it would get the
// envelope again at once.
func (s *Service) save(ctx context.Context, d delivery, result func(*plan)) bool {
	err := s.change(ctx, d, result, nil)
	if err != nil {
		s.postpone(d, failureOf(err))
	}
	return err == nil
}

// change applies a result to the state of an envelope, and stores it together with new copies. Without a
// result, it ends the work for the envelope. An envelope that is gone needs no change.
//
// The end of ctx does not stop it: a result that is lost makes this relay send the envelope again.
func (s *Service) change(ctx context.Context, d delivery, result func(*plan), copies func(j job, left time.Duration) []storage.Envelope) error {
	defer d.queue.outbox.index.touch(d.ID)
	for {
		err := s.changeNow(context.WithoutCancel(ctx), d, result, copies)
		if !errors.Is(err, storage.ErrChanged) { // by the result of another target
			return ignoreGone(err)
		}
	}
}

// changeNow does what change does, unless the state changes at the same time.
func (s *Service) changeNow(ctx context.Context, d delivery, result func(*plan), copies func(j job, left time.Duration) []storage.Envelope) error {
	n, err := d.queue.outbox.Notes.Noted(ctx, d.ID)
	if err != nil {
		return err
	}
	j, err := parseJob(n.Note)
	if err != nil || j.Plan == nil {
		return err
	}
	settlement, before := storage.Settlement{Remove: []string{mailbox.OutboxOf(j.Mailbox)}}, j.due(n.Left)
	if result != nil {
		result(j.Plan)
		settlement = j.settlement()
	}
	settlement.From = n.Note
	if copies != nil {
		settlement.Add = copies(j, n.Left)
	}
	if _, err = d.queue.outbox.Notes.Settle(ctx, d.ID, settlement); err != nil {
		return err
	}
	if slices.ContainsFunc(j.due(n.Left), func(i int) bool { return !slices.Contains(before, i) }) {
		d.queue.moved = true
	}
	return nil
}

func ignoreGone(err error) error {
	if errors.Is(err, storage.ErrGone) {
		return nil
	}
	return err
}
