package pull

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hookheader"
	"github.com/holdmail/holdmail/appliance/internal/timelimit"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// maxKeptAnswer is how many bytes of a failed answer the log keeps.
const maxKeptAnswer = 200

// result is what came of a call to a handler.
type result struct {
	answer webhook.Response
	err    error
	took   time.Duration
	stderr string
}

// settle records the result of a try.
func (p *Pull) settle(ctx context.Context, l *lane, j *job, r result) {
	switch {
	case errors.Is(r.err, errStopped):
		return
	case errors.Is(r.err, ErrUnreachable):
		p.unreachable(l, j, r.err)
		return
	}
	dropped := j.targetIn(journal.Dropped, l.to) // during this try
	t := cmp.Or(j.target(l.to), dropped)
	if t == nil { // the hook has another target since
		t = &journal.Target{To: l.to}
	}
	t.Tries, t.LastTry, t.NextTry = t.Tries+1, p.Now(), time.Time{}
	t.Took, t.Status, t.Error, t.Stderr = r.took, r.answer.Status, "", r.stderr
	if r.err != nil {
		t.Error = r.err.Error()
	}
	if isRedirect(r.answer.Status) {
		t.Error = redirectText(r.answer)
	}
	t.State, t.Answer = p.stateAfter(r), ""
	if t.State != journal.Accepted {
		t.Answer = string(r.answer.Body[:min(len(r.answer.Body), maxKeptAnswer)])
	}
	if dropped != nil && t.State != journal.Accepted {
		t.State = journal.Dropped
	}
	if t.State == journal.Waiting {
		p.postpone(l, j, t, r.answer)
	}
	p.saveResult(ctx, l, j, r, *t)
	p.applyRules(j) // a newer event or another filter may have come during the try
}

// saveResult saves the result of a try. Then the sender gets the answer, if it waits for this
// target, and the target the next delivery.
func (p *Pull) saveResult(ctx context.Context, l *lane, j *job, r result, t journal.Target) {
	answers := j.answers(l.to)
	if answers {
		j.live = false
	}
	var answer *webhook.Response
	if t.State == journal.Accepted || t.State == journal.Refused {
		r.answer.Headers = hookheader.OfAnswer(r.answer.Status, r.answer.Headers)
		answer = &r.answer
	}
	p.save(j, func() {
		if answers {
			p.acknowledge(j.entry.ID, answer)
		}
		l.finish(j)
		p.queue(l)
		p.sendAcknowledgements(ctx) // before the rest, since the sender waits
		p.noteResult(l, j, t)
		p.tell(j)
	})
}

// tell passes on a delivery with a new result, which is saved.
func (p *Pull) tell(j *job) {
	if p.Tried != nil {
		e := j.entry
		e.Targets = slices.Clone(e.Targets)
		p.Tried(e)
	}
}

// postpone plans the next try of a delivery, or sets it aside if its target has failed for too
// long.
func (p *Pull) postpone(l *lane, j *job, t *journal.Target, answer webhook.Response) {
	a, now := j.attempt(l.to), p.awakeTime()
	if a.failed != 0 && t.Tries > 1 {
		t.Failing += now - a.failed
	}
	a.failed = now
	if t.Failing >= p.TryFor && (p.Only == nil || t.Tries == 1) {
		t.State = journal.SetAside
		return
	}
	pause := min(p.pauses.retry.after(t.Tries), p.TryFor-t.Failing)
	pause = max(pause, min(retryAfter(answer, p.Now()), p.TryFor))
	t.NextTry = p.Now().Add(pause)
	if l.order == strict && !j.verdict.challenge {
		p.enqueue(j, l.to)
		a.paused = a.queued
	}
	if !p.Once {
		p.after(pause, func() {
			if a.failed == now { // otherwise a replay has tried it since
				p.enqueue(j, l.to)
			}
		})
	}
}

// noteResult logs what went wrong, and shows it in the status.
func (p *Pull) noteResult(l *lane, j *job, t journal.Target) {
	p.reached(l)
	cause, _, _ := strings.Cut(t.Error, "?") // a redirect may repeat the query of the sender
	log := p.Log.With("id", j.entry.ID, "hook", j.entry.Hook, "status", t.Status, "cause", cause)
	switch {
	case t.State == journal.Accepted:
		p.updateStatus(func(s *Status) { s.Delivered = p.Now() })
	case t.State == journal.Dropped:
	case t.State == journal.Refused:
		log.Warn("delivery refused by the program")
	case t.State == journal.SetAside && isRedirect(t.Status):
		log.Error("delivery set aside: correct the URL of the program, and holdmail hook replay hands it over again")
	case t.State == journal.SetAside:
		log.Error("delivery set aside: the program has failed for too long; holdmail hook replay hands it over again", "tries", t.Tries)
	case t.Tries == 1, timelimit.IsError(t.Error):
		log.Warn("the program failed; the delivery will be retried")
	}
	trouble := ""
	if t.State == journal.Waiting || t.State == journal.SetAside && !isRedirect(t.Status) {
		trouble = "the program fails for the hook " + j.entry.Hook
	}
	if trouble != l.trouble && IsStray(j.entry, t) {
		trouble = "" // a stray request begins no trouble
	}
	p.setTrouble(l, trouble)
}
