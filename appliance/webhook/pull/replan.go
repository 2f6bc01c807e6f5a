package pull

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/doubt"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// targets returns the targets of a hook. "" stands for the default target.
func (h Hook) targets() []string {
	if len(h.To) == 0 {
		return []string{""}
	}
	return h.To
}

// hookOf returns the hook of a delivery. One that was removed has only its name.
func (p *Pull) hookOf(e *journal.Entry) Hook {
	if h, served := p.hooks.served[e.HookHash]; served {
		return h
	}
	return Hook{Name: e.Hook}
}

// retarget gives each delivery that waits the present targets, filter and order of its hook, after the start and
// when the hooks have changed.
func (p *Pull) retarget() {
	p.includeEarlier()
	p.readEarlierEvents()
	p.readSequences()
	for _, d := range slices.SortedFunc(maps.Values(p.pending), func(a, b *pending) int { return a.position - b.position }) {
		if !d.excluded {
			p.replan(d)
		}
	}
	for _, q := range p.queues {
		q.order, q.pushes = p.orderOf(q.queueKey), nil
		slices.SortFunc(q.ready, q.compare)
		if hook, served := p.hooks.served[q.hookHash]; !served || !slices.Contains(hook.targets(), q.to) {
			p.setProblem(q, "")
		}
	}
}

// replan gives a delivery the present targets of its hook, and plans it.
func (p *Pull) replan(d *pending) {
	p.freeRequest(d) // the hook may no longer accept its path
	if hook, served := p.hooks.served[d.entry.HookHash]; served && d.retarget(hook.targets()) {
		p.save(d, func() { p.reportResult(d) })
	}
	p.plan(d)
}

// plan puts a delivery into the queues of its targets. If its hook was removed, it waits for a while, in
// case the hook comes back.
func (p *Pull) plan(d *pending) {
	_, served := p.hooks.served[d.entry.HookHash]
	if !served {
		p.after(hookGrace, func() { p.abandon(d) })
	}
	p.limitCutShort(d)
	p.applyRules(d)
	p.releaseResend(d)
	p.dequeue(d)
	for _, t := range d.entry.Targets {
		if served || t.Extra {
			p.enqueue(d, t.To)
		}
	}
}

// retarget replaces the targets for which a delivery waits by those that its hook has now. It reports
// whether that has changed the delivery. If a target that has had the event is gone too, any new target may be that
// program, so the delivery is set aside until the owner names one.
func (d *pending) retarget(now []string) bool {
	isReplaced := func(t journal.Target) bool {
		return t.State == journal.Waiting && !t.Extra && !slices.Contains(now, t.To)
	}
	replaced := slices.DeleteFunc(slices.Clone(d.entry.Targets), func(t journal.Target) bool { return !isReplaced(t) })
	if len(replaced) == 0 {
		return false // all that it waits for are still targets of the hook
	}
	if d.mayRepeatAt(now) {
		for i, t := range d.entry.Targets {
			if isReplaced(t) {
				d.entry.Targets[i].State, d.entry.Targets[i].Error = journal.SetAside, fmt.Sprintf(unclearTarget, d.entry.Number)
				d.entry.Targets[i].NextTry, d.entry.Targets[i].Retry = time.Time{}, ""
			}
		}
		return true
	}
	old := replaced[0]
	d.entry.Targets = slices.DeleteFunc(d.entry.Targets, isReplaced)
	for _, to := range now {
		if d.lacks(to) {
			next := journal.Target{To: to, State: journal.Waiting, Chosen: old.Chosen, Superseded: old.Superseded, Retry: old.Retry}
			if len(replaced) > 0 { // a replay of an accepted event remains one at the corrected target
				next.Known, replaced = replaced[0].Known, replaced[1:]
			}
			d.entry.Targets = append(d.entry.Targets, next)
		}
	}
	return true
}

const unclearTarget = doubt.Target + "; name the program that lacks it: holdmail hook replay %d --to PROGRAM"

// mayRepeatAt reports whether the hook has lost a target that has had the event, and has got a new one.
func (d *pending) mayRepeatAt(now []string) bool {
	return slices.ContainsFunc(now, d.lacks) && slices.ContainsFunc(d.entry.Targets, func(t journal.Target) bool {
		hasHad := t.State == journal.Accepted || t.State == journal.Repeat || t.State == journal.Superseded
		return hasHad && !t.Extra && !slices.Contains(now, t.To)
	})
}

func (d *pending) lacks(to string) bool {
	return !slices.ContainsFunc(d.entry.Targets, func(t journal.Target) bool { return t.To == to })
}

// abandon sets a delivery aside if its hook is still missing, and the hooks have not changed lately.
func (p *Pull) abandon(d *pending) {
	if _, served := p.hooks.served[d.entry.HookHash]; served || p.Now().Sub(p.hooks.changed) < hookGrace {
		return
	}
	changed := false
	for i, t := range d.entry.Targets {
		if t.State == journal.Waiting && !t.Extra {
			d.entry.Targets[i].State, d.entry.Targets[i].Error = journal.SetAside, "its hook was removed"
			changed = true
		}
	}
	if changed {
		p.Log.Warn("delivery set aside: its hook was removed", "id", d.entry.ID, "hook", d.entry.Hook)
		p.saveWithheld(d)
	}
}

// ErrEnded means that Run has returned.
var ErrEnded = errors.New("holdmail pull has ended")

// Again changes deliveries in the journal while Run runs, and hands over those that are waiting afterwards. change is
// called on the goroutine of Run. Again returns once the changes are saved, or journal.ErrNotFound if the log lacks one of
// the deliveries.
func (p *Pull) Again(ctx context.Context, numbers []uint64, change func(*journal.Entry)) error {
	return p.ask(ctx, func(saved chan<- error) { p.again(numbers, change, saved) })
}

// ask calls begin on the goroutine of Run, and waits for the result of the work that it starts.
func (p *Pull) ask(ctx context.Context, begin func(result chan<- error)) error {
	result := make(chan error, 1)
	select {
	case p.done <- func() { begin(result) }:
	case <-p.ended:
		return ErrEnded
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-result:
		return err
	case <-p.ended:
		return ErrEnded
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *Pull) again(numbers []uint64, change func(*journal.Entry), saved chan<- error) {
	p.reloadHooks() // the owner may just have corrected them
	deliveries := make([]*pending, len(numbers))
	for i, number := range numbers {
		e, err := p.Journal.Find(number)
		if err != nil {
			saved <- err
			return
		}
		deliveries[i] = p.pending[e.ID]
		if deliveries[i] == nil {
			deliveries[i] = &pending{entry: e}
		}
	}
	for _, d := range deliveries {
		change(&d.entry)
		d.excluded = false
		if hook, served := p.hooks.served[d.entry.HookHash]; served {
			d.retarget(hook.targets())
		}
		p.yieldToUnsaved(d)
		p.unsavedDigests[d] = true // another delivery of the event may be verified before the commit
		if p.pending[d.entry.ID] == nil {
			p.addPending(d)
		}
		p.save(d, func() {})
	}
	for _, d := range p.includeEarlier() {
		p.replan(d)
	}
	for _, d := range deliveries { // plan only after all have changed, so that the newest counts those that it supersedes
		if !d.entry.Waits() {
			p.saveWithheld(d)
		}
		p.plan(d)
		p.findNewest(d)
		p.wakeTargets(d)
	}
	p.unsaved.then = append(p.unsaved.then, func() {
		if !p.status.Updated.IsZero() { // otherwise the first call to the relay reports what waits
			p.updateStatus(func(*Status) {})
		}
		saved <- nil
	})
}

// wakeTargets ends the probe backoff of the targets that a changed delivery waits for. If the delivery was dropped, it
// clears the target's problem, unless other deliveries are failing there.
func (p *Pull) wakeTargets(d *pending) {
	for _, t := range d.entry.Targets {
		q := p.queues[queueKey{d.entry.HookHash, t.To}]
		switch {
		case q == nil:
		case t.State == journal.Waiting:
			q.pushes = nil // a replay can reopen any push
			p.retryNow(q)
		case t.State == journal.Dropped && q.problem != "" && !p.hasFailing(q):
			p.setProblem(q, "")
		}
	}
}

// hasFailing reports whether a delivery waits for the target of a queue after a failure, or until it can be reached.
func (p *Pull) hasFailing(q *targetQueue) bool {
	for _, d := range p.pending {
		if t := d.target(q.to); t != nil && d.entry.HookHash == q.hookHash && (q.down || t.Tries > 0) {
			return true
		}
	}
	return false
}
