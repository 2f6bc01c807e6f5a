package history

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// maxChanges is how many deliveries are changed in one commit. A hook that wants the latest event runs once for them.
const maxChanges = 10_000

// Again requeues deliveries, and returns their numbers. They wait for the target to or, if to is empty, for their own
// targets. If the selection is of failed deliveries, only the targets that failed or are failing get them again.
//
// What was withheld as a repeat, skipped, superseded or dropped is handed over only if the selection has its id. Without
// ids, the filter and the order of a hook apply as they do to a new event. Only one delivery of each event is then
// requeued. In either case, the event's other failures at those targets become repeats.
func (l *Log) Again(ctx context.Context, s Selection, to string) (numbers []uint64, err error) {
	r := newReplay(l, s, to)
	if err := r.read(); err != nil {
		return nil, err
	}
	if !r.isByID() {
		return l.changeAll(ctx, r.choose(), r.apply)
	}
	if _, err := l.changeAll(ctx, r.chooseNamed(), r.apply); err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(r.runs)), nil
}

// Drop stops retrying deliveries, and clears their failed state. It returns the numbers of those that were waiting or had
// failed. A running program is not interrupted.
func (l *Log) Drop(ctx context.Context, ids []string) (numbers []uint64, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	isOpen := func(t journal.Target) bool { return t.State == journal.Waiting || t.Failed() }
	for e, err := range l.findAll(ids) {
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(e.Targets, isOpen) {
			numbers = append(numbers, e.Number)
		}
	}
	return l.changeAll(ctx, numbers, func(e *journal.Entry) {
		for i, t := range e.Targets {
			if isOpen(t) {
				e.Targets[i].State, e.Targets[i].NextTry = journal.Dropped, time.Time{}
			}
		}
	})
}

// changeAll changes each of the deliveries once, the oldest first, and returns their numbers.
func (l *Log) changeAll(ctx context.Context, numbers []uint64, change func(*journal.Entry)) ([]uint64, error) {
	slices.Sort(numbers)
	numbers = slices.Compact(numbers)
	for some := range slices.Chunk(numbers, maxChanges) {
		if err := l.Change(ctx, some, change); err != nil {
			return nil, err
		}
	}
	return numbers, nil
}

// isFailing applies journal.Entry.Failing to one target.
func isFailing(t journal.Target) bool {
	alone := journal.Entry{Targets: []journal.Target{t}}
	return alone.Failing()
}

func isWithheld(t journal.Target) bool {
	return t.State != journal.Waiting && t.State != journal.Accepted && !t.Failed()
}

// apply requeues a delivery, except at targets where another delivery of its event is preferred.
func (r *replay) apply(e *journal.Entry) {
	runs, toOwnTargets := r.runs[e.Number], r.to == ""
	if runs && !toOwnTargets && !slices.ContainsFunc(e.Targets, r.concerns) {
		e.Targets = append(e.Targets, journal.Target{To: r.to, Extra: true})
	}
	for i, t := range e.Targets {
		t.Extra = r.isExtra(e, t)
		preferred, passedOver := r.preferred[place{e.Number, t.To}]
		yields := passedOver && (toOwnTargets || !runs)
		switch by := r.replaced[place{e.Number, t.To}]; {
		case by != 0 && !runs && t.Failed():
			e.Targets[i] = withheldFor(by, t)
		case r.leavesOut(e, t):
		case r.concerns(t) && runs && !yields:
			e.Targets[i] = r.requeued(e, t)
		case r.concerns(t) && yields && t.Failed():
			e.Targets[i] = withheldFor(preferred, t)
		case r.isByID() && runs && toOwnTargets && t.State == journal.Waiting:
			e.Targets[i].Chosen = true
		}
	}
	if runs && toOwnTargets && r.Failed {
		r.addAcceptances(e)
	}
}

// addAcceptances makes e a repeat at the targets that it lacks, and that have accepted another delivery of its event.
// Otherwise pull would give it to them in the place of a target that the hook has lost.
func (r *replay) addAcceptances(e *journal.Entry) {
	if removed, _ := r.changedTargets(e); len(removed) == 0 {
		return
	}
	for _, at := range r.accepted[e.Event] {
		if !hasTarget(e, at.to) {
			e.Targets = append(e.Targets, withheldFor(at.number, journal.Target{To: at.to}))
		}
	}
}

func hasTarget(e *journal.Entry, to string) bool {
	return slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.To == to })
}

// concerns reports whether the replay may change the state of a delivery at a target.
func (r *replay) concerns(t journal.Target) bool {
	switch {
	case r.to != "":
		return t.To == r.to
	case r.Failed:
		return t.Failed() || isFailing(t)
	case t.Extra:
		return false
	case t.State == journal.Waiting:
		return isFailing(t)
	}
	return r.isByID() || !isWithheld(t)
}

// requeued returns the target with e waiting for it.
func (r *replay) requeued(e *journal.Entry, t journal.Target) journal.Target {
	waits := t.State == journal.Waiting
	staysChosen := t.Chosen && (waits || t.Extra)
	onlyEndsBackoff := waits && r.to == "" && (r.Failed || t.Tries == 0)
	mayExpire := !e.Fetched.IsZero() && !r.isByID()

	next := t.Again()
	next.Known = next.Known || slices.ContainsFunc(r.events[r.eventOf(e, t)], func(d delivery) bool { return d.known })
	next.Retry = cmp.Or(next.Retry, r.freshResend(e, t))
	next.Chosen = r.isByID() || staysChosen
	if _, exists := r.hooks[e.HookHash]; r.to != "" && r.hooks != nil && !exists { // pull serves no own target of a removed hook
		next.Extra = true
	}
	if t.State == journal.Accepted && !r.isByID() { // if it is withheld now, the log can still show that it was accepted before
		next.LastTry = t.LastTry
	}
	if onlyEndsBackoff {
		next.Marked = t.Marked
	}
	if mayExpire && (t.Failed() || isFailing(t)) {
		next.Failure = cmp.Or(t.Error, fmt.Sprint("status ", t.Status))
		next.Stdout, next.Stderr, next.KeptBack = t.Stdout, t.Stderr, t.KeptBack
	}
	return next
}

// withheldFor returns the target as a repeat of the preferred delivery.
func withheldFor(preferred uint64, t journal.Target) journal.Target {
	t.State, t.Marked = journal.Repeat, true
	t.Error = fmt.Sprintf("withheld: delivery %d is another try of the same event", preferred)
	return t
}

// ChangeClosed changes deliveries in a journal while pull does not run.
func ChangeClosed(j *journal.Journal) func(context.Context, []uint64, func(*journal.Entry)) error {
	return func(_ context.Context, numbers []uint64, change func(*journal.Entry)) error {
		changed := make([]*journal.Entry, len(numbers))
		for i, number := range numbers {
			e, err := j.Find(number)
			if err != nil {
				return err
			}
			change(&e)
			changed[i] = &e
		}
		return j.Save(time.Now(), changed...)
	}
}
