package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/doubt"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// The values of Rules.Order, besides "".
const (
	Strict = "strict"
	Latest = "latest"
)

// HookGrace is how long deliveries wait for a hook that was removed from the hooks: an editor may have emptied the file for
// a moment.
const HookGrace = 10 * time.Minute

// Rules are what a Plan knows of a hook.
type Rules struct {
	Line           string   // it changes with each option of the hook
	Targets        []string // at least one; "" stands for the default target
	Order          string
	Verify         string // the sender whose signature is checked, or ""
	Filters        bool   // it has a filter
	WithholdsEqual bool   // it has repeats=withhold
	MaxAge         time.Duration
	MaxAgeText     string
}

func (r Rules) has(to string) bool { return slices.Contains(r.Targets, to) }

// selects reports whether a hook has a filter, an order or a maximum age.
func (r Rules) selects() bool { return r.Filters || r.Order != "" || r.MaxAge > 0 }

// orderOf returns the order that a queue keeps.
func (p *Plan) orderOf(key queueKey) string {
	if rules := p.rules[key.hookHash]; rules.has(key.to) {
		return rules.Order
	}
	return ""
}

// SetRules gives each delivery that waits the present targets, filter and order of its hook. The keys are hashes of hooks.
func (p *Plan) SetRules(now Time, all map[string]Rules) {
	isFirst := p.latest == nil
	p.now, p.rules, p.abandonAt, p.leaving, p.earlier = now, all, Never, nil, identity.Earlier{}
	for _, rules := range all {
		if rules.WithholdsEqual {
			p.readEarlierEvents()
			break
		}
	}
	for _, q := range p.queues {
		p.reorder(q)
	}
	p.includeEarlier()
	p.readSequences()
	for _, d := range p.inOrder() {
		if !d.excluded {
			p.replan(d)
		}
		if isFirst {
			p.gather(d.entry.HookHash)
		}
	}
	for _, q := range p.queues {
		slices.SortFunc(q.ready, compareJobs)
	}
}

// reorder gives a queue the order of its hook. If the hook has lost the target, it notes the jobs that are still there.
func (p *Plan) reorder(q *queue) {
	q.order, q.pushes = p.orderOf(q.queueKey), nil
	if p.rules[q.hookHash].has(q.to) {
		return
	}
	p.setProblem(q, "")
	for _, j := range q.busy {
		if t := j.d.at(q.to); t != nil && !t.Extra && t.State != journal.Dropped {
			p.leaving = append(p.leaving, j)
		}
	}
}

// followHook gives the deliveries of a path the present targets of their hook, once a job has ended at one that is gone.
func (p *Plan) followHook(ended *job) {
	if !slices.Contains(p.leaving, ended) {
		return
	}
	p.leaving = without(p.leaving, ended)
	for _, d := range p.inOrder() {
		if !d.excluded && d.sharesPath(ended.d) {
			p.replan(d)
		}
	}
}

// replan gives a delivery the present targets of its hook, and plans it.
func (p *Plan) replan(d *pending) {
	p.freeRequest(d) // the hook may no longer accept its path
	p.retarget(d)
	p.plan(d)
}

// plan applies the rules to a delivery, and puts it into the queues of its targets. If its hook was removed, it waits for a
// while, in case the hook comes back.
func (p *Plan) plan(d *pending) {
	if _, served := p.rules[d.entry.HookHash]; !served {
		p.abandonAt = min(p.abandonAt, p.now.Awake+HookGrace)
	}
	p.dequeue(d)
	p.limitCutShort(d)
	p.applyRules(d)
	p.releaseResend(d)
	p.enqueue(d)
}

// retarget replaces the targets for which a delivery waits by those that its hook has now. It leaves that to followHook while
// a lost target has a delivery of this path, whose result decides what the new target gets. If a target that has had the
// event is gone too, any new target may be that program, so the delivery is set aside until the owner names one.
func (p *Plan) retarget(d *pending) {
	rules, served := p.rules[d.entry.HookHash]
	isReplaced := func(t journal.Target) bool { return t.State == journal.Waiting && !t.Extra && !rules.has(t.To) }
	if !served || !slices.ContainsFunc(d.entry.Targets, isReplaced) {
		return
	}
	replaced := slices.DeleteFunc(slices.Clone(d.entry.Targets), func(t journal.Target) bool { return !isReplaced(t) })
	isUndecided := slices.ContainsFunc(p.leaving, func(j *job) bool { return j.d.sharesPath(d) })
	isRunning := slices.ContainsFunc(replaced, func(t journal.Target) bool { return d.isRunningAt(t.To) })
	switch {
	case isUndecided || isRunning:
		return
	case d.mayRepeatAt(rules):
		for t := range d.waiting() {
			if isReplaced(*t) && p.withhold(d, t, journal.SetAside, fmt.Sprintf(unclearTarget, d.entry.Number)) {
				t.Retry = ""
			}
		}
		return
	}
	old := replaced[0]
	next := journal.Target{State: journal.Waiting, Chosen: old.Chosen, Superseded: old.Superseded, Retry: old.Retry, Outdated: old.Outdated}
	next.Marked = slices.ContainsFunc(replaced, func(t journal.Target) bool { return t.Marked }) // any of them may be the same program
	d.entry.Targets = slices.DeleteFunc(d.entry.Targets, isReplaced)
	for _, to := range rules.Targets {
		if d.lacks(to) {
			next.To, next.Known = to, false
			if len(replaced) > 0 { // a replay of an accepted event remains one at the corrected target
				next.Known, replaced = replaced[0].Known, replaced[1:]
			}
			d.entry.Targets = append(d.entry.Targets, next)
		}
	}
	d.then.report = true
	p.save(d)
}

const unclearTarget = doubt.Target + "; name the program that lacks it: holdmail hook replay %d --to PROGRAM"

// mayRepeatAt reports whether the hook has lost a target that has had the event, and has got a new one.
func (d *pending) mayRepeatAt(rules Rules) bool {
	return slices.ContainsFunc(rules.Targets, d.lacks) && slices.ContainsFunc(d.entry.Targets, func(t journal.Target) bool {
		hasHad := t.State == journal.Accepted || t.State == journal.Repeat || t.State == journal.Superseded
		return hasHad && !t.Extra && !rules.has(t.To)
	})
}

// abandon sets aside the deliveries whose hooks are still missing.
func (p *Plan) abandon() {
	p.abandonAt = Never
	for _, d := range p.inOrder() {
		_, served := p.rules[d.entry.HookHash]
		abandoned := false
		for t := range d.waiting() {
			if !served && !d.excluded && !t.Extra && p.withhold(d, t, journal.SetAside, "its hook was removed") {
				abandoned = true
			}
		}
		if abandoned {
			p.notify(Warn, d, "delivery set aside: its hook was removed")
		}
	}
}

// Change lets the owner change the deliveries with some numbers, as a replay or a drop does. If the history lacks one of
// them, Change returns that error and changes none.
func (p *Plan) Change(now Time, numbers []uint64, change func(*journal.Entry)) error {
	p.now = now
	entries := make([]journal.Entry, len(numbers))
	for i, number := range numbers {
		var err error
		if entries[i], err = p.History.Find(number); err != nil {
			return err
		}
	}
	var deliveries []*pending
	for _, e := range entries {
		d := p.pending[e.ID]
		if d == nil {
			d = &pending{entry: e}
		}
		deliveries = append(deliveries, d)
		change(&d.entry)
		d.excluded = false
		p.save(d)
		p.retarget(d)
		p.dequeue(d)
		p.yieldToUnsaved(d)
		p.unsavedDigests[d] = true // another delivery of the event may be verified before the commit
	}
	for _, d := range p.includeEarlier() {
		p.replan(d)
	}
	for _, d := range deliveries { // plan only after all have changed, so that the newest counts those that it supersedes
		if !d.entry.Waits() {
			d.then.report = true
			p.releaseSender(d)
		}
		p.plan(d)
		p.findNewest(d)
		p.wakeTargets(d)
	}
	return nil
}

// wakeTargets ends the probe backoff of the targets that a changed delivery waits for. If the delivery was dropped, it
// clears the target's problem, unless other deliveries are failing there.
func (p *Plan) wakeTargets(d *pending) {
	for _, t := range d.entry.Targets {
		q := p.byKey[queueKey{d.entry.HookHash, t.To}]
		switch {
		case q == nil:
		case t.State == journal.Waiting:
			q.pushes = nil // a replay can reopen any push
			p.probeNow(q)
		case t.State == journal.Dropped && q.problem != "" && !p.hasFailing(q):
			p.setProblem(q, "")
		}
	}
}

// hasFailing reports whether a delivery waits for the target of a queue after a failure, or until it can be reached.
func (p *Plan) hasFailing(q *queue) bool {
	isFailing := func(j *job) bool { return j.target() != nil && (p.isDown(q) || j.target().Tries > 0) }
	return slices.ContainsFunc(q.ready, isFailing) || slices.ContainsFunc(q.busy, isFailing)
}
