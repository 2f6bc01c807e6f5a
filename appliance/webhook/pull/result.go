package pull

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookheader"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/hooks/timelimit"
	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// maxKeptAnswerBytes is how many bytes of a failed response the log keeps.
const maxKeptAnswerBytes = 200

// result is what came of a call to a handler.
type result struct {
	answer         webhook.Response
	forSender      *webhook.Response // what a waiting sender may get of answer; nil means the relay's plain 200
	keptBack       bool              // the standard output of a script is not for the sender
	err            error
	took           time.Duration
	stdout, stderr string
	cut            journal.Cut
	exited         bool
	exitCode       int
	cutShort       bool // a script has failed while Run was ending
}

// mayHaveRun is the error of a try whose request may have reached the program all the same.
type mayHaveRun interface {
	error
	MayHaveRun()
}

// settle records the result of a try.
func (p *Pull) settle(ctx context.Context, q *targetQueue, d *pending, r result) {
	if _, doubtful := errors.AsType[mayHaveRun](r.err); doubtful && d.target(q.to) != nil {
		d.target(q.to).Marked = true
		p.markChanged(d)
	}
	switch {
	case errors.Is(r.err, errStopped):
		return
	case errors.Is(r.err, ErrUnreachable):
		p.unreachable(q, d, r.err)
		return
	}
	dropped := d.targetIn(journal.Dropped, q.to) // the owner may have dropped it during this try
	t := cmp.Or(d.target(q.to), dropped)
	if t == nil { // the hook has got another target meanwhile
		t = &journal.Target{To: q.to}
	}
	wasDue := t.Due
	t.Due, q.took = false, max(r.took, 1)
	t.Tries, t.LastTry, t.NextTry = t.Tries+1, p.Now(), time.Time{}
	t.Took, t.Status, t.Error, t.Stderr = r.took, r.answer.Status, "", r.stderr
	if r.err != nil {
		t.Error = r.err.Error()
	}
	if isRedirect(r.answer.Status) {
		t.Error = redirectText(r.answer)
	}
	t.State, t.Answer, t.Stdout = p.stateAfter(r), "", r.stdout
	t.Cut, t.Exited, t.ExitCode = r.cut, r.exited, r.exitCode
	t.KeptBack = r.keptBack && r.stdout != ""
	if t.State != journal.Accepted {
		t.Answer = string(r.answer.Body[:min(len(r.answer.Body), maxKeptAnswerBytes)])
		t.Cut.Answer = len(t.Answer) < len(r.answer.Body)
	}
	if dropped != nil && t.State != journal.Accepted {
		t.State = journal.Dropped
	}
	if r.cutShort {
		t.CutShort, t.Marked = t.CutShort+1, true
	} else {
		t.CutShort = 0
	}
	if t.State == journal.Waiting && !errors.Is(r.err, errCutShort) {
		p.postpone(q, d, t, r.answer)
	}
	neededSync := p.unsaved.needSync
	p.saveResult(ctx, q, d, r, *t)
	if wasDue && p.sharesSync(q) {
		p.unsaved.needSync = neededSync
	}
	p.limitCutShort(d)
	p.applyRules(d) // a newer event or another filter may have come during the try
	p.releaseResend(d)
	p.makeDue(q, 0) // the next delivery shares the sync of this result
}

// saveResult saves the result of a try. After the commit, a sender that waits for this target gets the response, and
// the queue moves on to its next delivery.
func (p *Pull) saveResult(ctx context.Context, q *targetQueue, d *pending, r result, t journal.Target) {
	answers := d.answers(q.to)
	if answers {
		d.live = false
	}
	var answer *webhook.Response
	if t.State == journal.Accepted || t.State == journal.Refused {
		if answer = r.forSender; answer != nil {
			answer.Headers = hookheader.OfAnswer(answer.Status, answer.Headers)
		}
		if d.entry.Challenge && answers && !t.KeptBack && time.Now().Before(d.answerBy) {
			d.entry.Answered = true
		}
	}
	p.save(d, func() {
		if answers {
			p.acknowledge(d.entry.ID, answer)
		}
		q.finish(d)
		p.schedule(q)
		p.sendAcknowledgements(ctx) // this comes first, since the sender waits
		p.notePush(q, d, t.State)
		p.logResult(q, d, t, r.err)
		p.reportResult(d)
	})
}

// reportResult calls p.Tried with a copy of a delivery whose new result has been saved.
func (p *Pull) reportResult(d *pending) {
	if p.Tried != nil {
		e := d.entry
		e.Targets = slices.Clone(e.Targets)
		p.Tried(e)
	}
}

// postpone plans the next try of a delivery, or sets it aside if its target has failed for too long.
func (p *Pull) postpone(q *targetQueue, d *pending, t *journal.Target, answer webhook.Response) {
	at, now := d.progress(q.to), p.awakeTime()
	if at.failed != 0 && t.Tries > 1 {
		t.Failing += now - at.failed
	}
	at.failed = now
	if t.Failing >= p.TryFor && (p.Only == nil || t.Tries == 1) {
		t.State = journal.SetAside
		return
	}
	asked := min(retryAfter(answer, p.Now()), p.TryFor)
	pause := max(min(p.pauses.retry.after(t.Tries), p.TryFor-t.Failing), asked)
	if end := p.expiry(&d.entry, t); !end.IsZero() { // it must not hold up others once it is too old
		pause = min(pause, end.Sub(p.Now())+time.Millisecond)
	}
	t.NextTry = p.Now().Add(pause)
	if q.order == strict && !d.filtered.challenge {
		p.enqueue(d, q.to)
		at.paused = at.queued
	}
	if p.Once {
		return
	}
	resume := func() {
		if at.failed == now { // otherwise it was tried since
			p.enqueue(d, q.to)
		}
	}
	p.after(pause, resume)
	earliest := time.Now().Add(asked)
	at.hurry = func() { p.after(time.Until(earliest), resume) }
}

// logResult logs what went wrong, and shows it in the status.
func (p *Pull) logResult(q *targetQueue, d *pending, t journal.Target, err error) {
	p.reached(q)
	log := func() *slog.Logger {
		cause, _, _ := strings.Cut(t.Error, "?") // a redirect may repeat the query of the sender
		return p.Log.With("id", d.entry.ID, "hook", d.entry.Hook, "status", t.Status, "cause", cause)
	}
	switch {
	case t.State == journal.Accepted:
		p.updateStatus(func(s *Status) { s.Delivered = p.Now() })
	case t.State == journal.Dropped:
	case t.State == journal.Refused:
		log().Warn("delivery refused by the program")
	case isUnusable(err):
		log().Error("delivery set aside")
	case t.State == journal.SetAside && isRedirect(t.Status):
		log().Error("delivery set aside: correct the URL of the program, and holdmail hook replay hands it over again")
	case t.State == journal.SetAside:
		log().Error("delivery set aside: the program has failed for too long; holdmail hook replay hands it over again", "tries", t.Tries)
	case t.Tries == 1, timelimit.IsError(t.Error):
		log().Warn("the program failed; the delivery will be retried")
	}
	problem := ""
	if t.State == journal.Waiting || t.State == journal.SetAside && !isRedirect(t.Status) && !isUnusable(err) {
		problem = "the program fails for the hook " + d.entry.Hook
	}
	if problem != q.problem && IsStray(d.entry, t) {
		problem = "" // a stray request is no sign of a new problem
	}
	p.setProblem(q, problem)
}

// stateAfter returns what becomes of a delivery after a try. It waits for another one if the target failed, or if the
// response means "not now".
func (p *Pull) stateAfter(r result) journal.State {
	switch {
	case isUnusable(r.err):
		return journal.SetAside
	case r.err != nil || p.Retries(r.answer.Status):
		return journal.Waiting
	case isRedirect(r.answer.Status):
		return journal.SetAside // it gets no retry, since the program may have done its work
	case r.answer.Status >= 400:
		return journal.Refused
	default:
		return journal.Accepted
	}
}

// isRedirect reports whether a status says that the request belongs elsewhere. A 303 says that it was handled.
func isRedirect(status int) bool {
	return status/100 == 3 && status != http.StatusSeeOther && status != http.StatusNotModified
}

func redirectText(answer webhook.Response) string {
	for _, location := range (webhook.Request{Headers: answer.Headers}).Values("Location") {
		return "the program redirects to " + location
	}
	return "the program redirects without a Location"
}

// isRetryable reports whether a later try may get a different status. A program that restarts, or whose owner has not
// published a workflow yet, does not know the address: 404, 410, 421.
func isRetryable(status int) bool {
	switch status {
	case http.StatusNotFound, http.StatusRequestTimeout, http.StatusConflict, http.StatusGone,
		http.StatusMisdirectedRequest, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	}
	return status >= 500
}

// retryAfter returns the delay in the response's Retry-After header, or 0. A program that sends no Date shares our clock.
func retryAfter(answer webhook.Response, now time.Time) time.Duration {
	values := webhook.Request{Headers: answer.Headers}.Values
	return retryafter.Of(http.Header{
		"Retry-After": values("Retry-After"),
		"Date":        append(values("Date"), now.UTC().Format(http.TimeFormat)),
	})
}

// IsStray reports whether a delivery that has failed at a target looks like the request of a browser, a link preview
// or a scanner. Such a failure is no evidence of a fault.
func IsStray(e journal.Entry, t journal.Target) bool {
	switch {
	case e.Unverified:
		return signature.IsMissing(t.Error)
	case t.State == journal.Refused && t.Tries == 0: // it was refused for its path
		return true
	case !e.IsVisit():
		return false
	}
	// Some senders put their events into the query of a GET.
	return !strings.Contains(e.Path, "?") || t.Status >= 400 && t.Status < 500
}

// maxProbes is how often a Pull with Once tries a target that cannot be reached.
const maxProbes = 4

// unreachable marks a target as down, requeues the delivery, and schedules a probe. The probe is the next try of a
// queued delivery. Senders that wait for this target's response get a plain 200.
func (p *Pull) unreachable(q *targetQueue, d *pending, err error) {
	known := q.down // a concurrent delivery to another path may have failed first
	problem := q.outage.text(err)
	q.finish(d)
	q.down = true
	p.enqueue(d, q.to)
	if t := d.target(q.to); t == nil {
		p.save(d, func() {}) // it was dropped meanwhile, and can go now
	} else if t.Error != problem {
		t.Error = problem
		p.save(d, func() {})
	}
	p.applyRules(d)
	for _, waiting := range q.ready {
		p.noteOutage(q, waiting)
		if waiting.answers(q.to) {
			p.releaseSender(waiting)
		}
	}
	if known {
		return
	}
	q.failedProbes++
	if q.problem == "" && q.failedProbes == 1 {
		p.Log.Warn("the program cannot be reached; deliveries wait", "hook", d.entry.Hook, "cause", err)
	}
	if len(q.ready) > 0 { // with an empty queue, no probe would ever clear the problem
		p.setProblem(q, problem)
	}
	if p.Once && q.failedProbes == maxProbes {
		p.errOnce = err
		return
	}
	probes := q.failedProbes
	p.pause(p.probePause(q), func() {
		if q.failedProbes <= probes { // otherwise a later probe has its own backoff
			p.retryNow(q)
		}
	})
}

// retryNow tries the target of a queue now, even if it could not be reached.
func (p *Pull) retryNow(q *targetQueue) {
	q.down = false
	p.schedule(q)
}

// reached notes that the target of a queue has answered. The other hooks of that target need not wait
// for their next probe.
func (p *Pull) reached(q *targetQueue) {
	if q.failedProbes == 0 {
		return
	}
	q.failedProbes, q.outage = 0, outage{}
	q.probe.reset()
	for _, other := range p.queues {
		if other.to == q.to && other.down {
			p.retryNow(other)
		}
	}
}

// releaseSender acknowledges a delivery whose sender has waited long enough, once it is saved.
func (p *Pull) releaseSender(d *pending) {
	if d.live {
		d.live = false
		p.save(d, func() { p.acknowledge(d.entry.ID, nil) })
	}
}

// setProblem records what is wrong with a target, or "". The status shows one of them.
func (p *Pull) setProblem(q *targetQueue, problem string) {
	if q.problem == problem {
		return
	}
	q.problem = problem
	shown := ""
	for _, other := range p.queues {
		if shown == "" || other.problem != "" && other.problem < shown {
			shown = other.problem
		}
	}
	p.updateStatus(func(s *Status) { s.Handler = shown })
}
