package plan

import "github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"

// maxProbes is how often a Plan with Once tries a target that cannot be reached.
const maxProbes = 4

// isDown reports whether the target of a queue cannot be reached, and its next probe is still to come.
func (p *Plan) isDown(q *queue) bool { return p.now.Awake < q.probeAt }

// unreachable marks a target as down until its next probe, which is the next try of a queued delivery. Senders that wait
// for this target's response get a plain 200.
func (p *Plan) unreachable(j *job, err error) {
	q, d := j.q, j.d
	problem := q.outage.Text(err, p.now.Awake)
	if t := j.target(); t != nil && t.Error != problem {
		t.Error = problem
		p.save(d)
	}
	isNew := !p.isDown(q) // a concurrent delivery to another path may have failed first
	if isNew {
		q.failedProbes++
		q.probeAt, q.retryAt = p.now.Awake+p.probePause(q), 0
	}
	if isNew && p.Once && q.failedProbes == maxProbes {
		q.probeAt, p.step.Unreached = Never, err
	}
	if isNew && q.problem == "" && q.failedProbes == 1 {
		p.step.Notices = append(p.step.Notices, Notice{Warn, "the program cannot be reached; deliveries wait", []any{"hook", d.entry.Hook, "cause", err}})
	}
	p.finish(j)
	p.plan(d)
	for _, waiting := range q.ready {
		p.noteOutage(q, waiting.d)
		if waiting.d.answers(q.to) {
			p.releaseSender(waiting.d)
		}
	}
	if isNew && len(q.ready) > 0 { // with an empty queue, no probe would ever clear the problem
		p.setProblem(q, problem)
	}
}

// probeNow tries the target of a queue now, even if it could not be reached.
func (p *Plan) probeNow(q *queue) {
	q.probeAt = 0
	p.schedule(q)
}

// reached notes that the target of a queue has answered. The other hooks of that target need not wait
// for their next probe.
func (p *Plan) reached(q *queue) {
	if q.failedProbes == 0 {
		return
	}
	q.failedProbes, q.outage, q.reachedAt = 0, retry.Outage{}, p.now.Awake
	for _, other := range p.queues {
		if other.to == q.to && p.isDown(other) {
			p.probeNow(other)
		}
	}
}
