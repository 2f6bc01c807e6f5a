package plan

import (
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// Outcome is how a try has ended.
type Outcome int

const (
	Accepted    Outcome = iota
	Refused             // the target refuses the delivery for good
	Failed              // a retry may succeed
	Redirected          // it gets no retry, since the program may have done its work
	Unusable            // the request cannot be handed over, so a retry would fail too
	Unreachable         // it is no try: the target is probed until it is back
	Stopped             // it is no try: the run has ended before the response
	Interrupted         // the end of the run has ended a script
)

// Result is what came of a Try.
type Result struct {
	Outcome    Outcome
	Err        error
	MayHaveRun bool              // the program may have done the work, whatever the outcome says
	TimedOut   bool              // Err is that of a timeout
	CutShort   bool              // a script has failed while the run was ending
	RetryAfter time.Duration     // the pause that the response asks for
	ForSender  *webhook.Response // what a waiting sender may get; nil means the relay's plain 200

	// The rest is as in journal.Target.
	Status                 int
	Took                   time.Duration
	Answer, Stdout, Stderr string
	Cut                    journal.Cut
	Exited, KeptBack       bool
	ExitCode               int
}

// finished is a result that waits for its commit.
type finished struct {
	*job
	target   journal.Target
	outcome  Outcome
	timedOut bool
}

// Finished records the result of a try.
func (p *Plan) Finished(now Time, id, to string, r Result) {
	p.now = now
	d := p.pending[id]
	j, t := p.jobOf(d, to), d.at(to)
	j.running = false
	p.handling.deliveries--
	p.handling.bytes -= d.entry.Size
	if t == nil { // Change has removed the target
		t = &journal.Target{To: to}
	}
	marks := r.MayHaveRun && !t.Marked && r.Outcome != Accepted
	if marks || !t.Started.IsZero() || t.State != journal.Waiting { // the last is dropped, and its commit lets it go
		t.Started, t.Marked = time.Time{}, t.Marked || marks
		p.save(d)
	}
	switch r.Outcome {
	case Stopped:
		p.finish(j)
	case Unreachable:
		p.unreachable(j, r.Err)
	default:
		p.settle(j, t, r)
		defer p.makeDue(j.q, 0) // the next delivery shares the sync of this result
	}
	p.replan(d) // a newer event or another filter may have come during the try
}

// settle records the result of a try that counts. With the commit, a sender that waits for this target gets the response,
// and the queue moves on to its next delivery.
func (p *Plan) settle(j *job, t *journal.Target, r Result) {
	d, q, neededSync := j.d, j.q, p.unsaved.needSync
	wasDue, statusBefore := t.Due, t.Status
	q.took = max(r.Took, 1)
	r.record(t, p.now.Wall)
	switch {
	case r.Outcome == Accepted:
		t.State, t.Answer, t.Cut.Answer = journal.Accepted, "", false
		p.noteAcceptance(q)
	case t.State != journal.Waiting: // the owner has dropped it during this try
	case r.Outcome == Refused:
		t.State = journal.Refused
	case r.Outcome == Redirected, r.Outcome == Unusable:
		p.withhold(d, t, journal.SetAside, t.Error)
	case r.Outcome == Failed:
		p.postpone(j, statusBefore, r.RetryAfter)
	}
	p.reached(q)
	if d.answers(q.to) {
		p.answer(d, t, r.ForSender)
	}
	d.then.report = true
	p.save(d)
	p.unsaved.results = append(p.unsaved.results, finished{j, *t, r.Outcome, r.TimedOut})
	if wasDue && p.sharesSync(q) {
		p.unsaved.needSync = neededSync
	}
}

// record counts a try, and writes what the log shows of it.
func (r Result) record(t *journal.Target, now time.Time) {
	t.Due, t.Tries, t.LastTry, t.NextTry, t.RetryAfter = false, t.Tries+1, now, time.Time{}, 0
	t.Took, t.Status, t.Error = r.Took, r.Status, ""
	if r.Err != nil {
		t.Error = r.Err.Error()
	}
	t.Answer, t.Stdout, t.Stderr, t.Cut = r.Answer, r.Stdout, r.Stderr, r.Cut
	t.Exited, t.ExitCode, t.KeptBack = r.Exited, r.ExitCode, r.KeptBack
	t.CutShort++
	if !r.CutShort {
		t.CutShort = 0
	}
}

// answer releases a waiting sender, with the response of the target if that has settled the delivery.
func (p *Plan) answer(d *pending, t *journal.Target, response *webhook.Response) {
	p.releaseSender(d)
	if t.State != journal.Accepted && t.State != journal.Refused {
		return
	}
	d.then.answer = response
	if d.entry.Challenge && !t.KeptBack && p.now.Awake < d.answerBy {
		d.entry.Answered = true
	}
}

// reportResult adds the notice and the problem for a saved result.
func (p *Plan) reportResult(f finished) {
	t := f.target
	notify := func(level Level, text string, details ...any) {
		cause, _, _ := strings.Cut(t.Error, "?") // a redirect may repeat the query of the sender
		p.notify(level, f.d, text, append([]any{"status", t.Status, "cause", cause}, details...)...)
	}
	switch {
	case t.State == journal.Accepted:
		p.step.Accepted = true
	case t.State == journal.Dropped:
	case t.State == journal.Refused:
		notify(Warn, "delivery refused by the program")
	case f.outcome == Unusable:
		notify(Error, "delivery set aside")
	case f.outcome == Redirected:
		notify(Error, "delivery set aside: correct the URL of the program, and holdmail hook replay hands it over again")
	case t.State == journal.SetAside:
		notify(Error, "delivery set aside: the program has failed for too long; holdmail hook replay hands it over again", "tries", t.Tries)
	case t.Tries == 1, f.timedOut:
		notify(Warn, "the program failed; the delivery will be retried")
	}
	problem := ""
	hasFailedTooLong := t.State == journal.SetAside && f.outcome == Failed
	if t.State == journal.Waiting || hasFailedTooLong {
		problem = "the program fails for the hook " + f.d.entry.Hook
	}
	if problem != f.q.problem && f.d.entry.IsStray(t) {
		problem = "" // a stray request is no sign of a new problem
	}
	p.setProblem(f.q, problem)
}

// setProblem records what is wrong with a target, or "". The step has one of these problems.
func (p *Plan) setProblem(q *queue, problem string) {
	if q.problem == problem {
		return
	}
	q.problem = problem
	shown := ""
	for _, other := range p.queues {
		sortsFirst := other.problem != "" && other.problem < shown
		if shown == "" || sortsFirst {
			shown = other.problem
		}
	}
	p.step.Problem = &shown
}
