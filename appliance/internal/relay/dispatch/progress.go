package dispatch

import (
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/policy"
)

// storeHere accepts the message for all targets at this relay that are due.
func (p *plan) storeHere() {
	for {
		due := p.due(0)
		i := slices.IndexFunc(due, func(i int) bool { return p.Targets[i].here() })
		if i < 0 {
			return
		}
		p.accept(due[i])
	}
}

// accept records that a target has the message.
func (p *plan) accept(i int) {
	p.Targets[i].State, p.Targets[i].WaitedSeconds = accepted, 0
	p.advance()
}

// recordWait records for how long the plan has waited for a target that it still tries.
func (p *plan) recordWait(i int, d time.Duration) {
	if p.Targets[i].State == trying {
		p.Targets[i].WaitedSeconds = int(d / time.Second)
	}
}

// refuse records that a target will never take the message.
func (p *plan) refuse(i int, reason string) {
	p.fail(i, refused, reason)
}

// markUnconfirmed records that a target may have the message, but not so that the plan can rely on it.
func (p *plan) markUnconfirmed(i int, reason string) {
	p.fail(i, unconfirmed, reason)
}

// giveUp records that a target could not be reached for too long. The plan goes on without it, but a
// Store step that has succeeded still tries it if a copy is missing.
func (p *plan) giveUp(i int, reason string) {
	for _, s := range p.Steps {
		for _, t := range s.Targets {
			if p.Targets[t].State == replaced && slices.Contains(s.Targets, i) { // it has failed for even longer
				p.Targets[t].State = timedOut
			}
		}
	}
	p.fail(i, timedOut, reason)
}

func (p *plan) fail(i int, state targetState, reason string) {
	if p.Targets[i].State != accepted {
		p.record(i, state, reason)
		p.advance()
	}
}

func (p *plan) record(i int, state targetState, reason string) {
	p.Targets[i].State, p.Targets[i].WaitedSeconds = state, 0
	if !p.isLastResort(i) {
		p.Targets[i].Reason = reason
		p.forgetReasons(i)
	}
}

// maxReasons is how many reasons a plan keeps. They must fit into storage.NoteGrowth.
const maxReasons = 4

// forgetReasons removes the reasons that are too many, but not the reason of the target with the index keep.
func (p *plan) forgetReasons(keep int) {
	kept := 1
	for i := range slices.Backward(p.Targets) {
		if t := &p.Targets[i]; i != keep && t.Reason != "" {
			kept++
			if kept > maxReasons {
				t.Reason = ""
			}
		}
	}
}

// triesAgain reports whether a step may still give the message to a target that has timed out or was replaced.
func (p *plan) triesAgain(i int) bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool {
		open := p.missingCopies(&s) > 0 || s.State == notReached && s.Desired > 1 && len(p.due(0)) > 0
		return open && (s.Desired > 1 || p.Targets[i].State == replaced) && slices.Contains(s.Targets, i)
	})
}

// failedTargets returns the targets that have failed, and that will not get the message.
func (p *plan) failedTargets() (all []int) {
	for i, t := range p.Targets {
		waits := (t.State == timedOut || t.State == replaced) && !p.triesAgain(i) && !p.isLastResort(i)
		if t.State == unconfirmed || (waits || t.State == refused) && !p.mayFallBackOn(t) {
			all = append(all, i)
		}
	}
	return all
}

// missingCopies returns how many more copies s is to make.
func (p *plan) missingCopies(s *step) int {
	if !s.isActive() {
		return 0
	}
	return s.Desired - p.count(s, accepted)
}

// advance reaches all steps that the results allow, and chooses the targets to try. If all routes have
// failed, the message returns to the mailbox here.
func (p *plan) advance() {
	if p.AllRoutesFailed {
		return
	}
	for i := range p.Targets {
		needs := func(s step) bool { return p.missingCopies(&s) > 0 && slices.Contains(s.Targets, i) }
		if t := &p.Targets[i]; t.State == trying && !slices.ContainsFunc(p.Steps, needs) { // a standby that is not needed stops counting towards maxRelays
			t.State, t.WaitedSeconds = notTried, 0
		}
	}
	for changed := true; changed; {
		changed = false
		for i := range p.Steps {
			changed = p.run(&p.Steps[i]) || changed
		}
	}
	if !p.arrived() && len(p.due(0)) == 0 {
		p.AllRoutesFailed = true
		p.Targets[p.find(mailboxHere)].State = trying
	}
}

// run chooses the targets of a step to try, and ends the step if its result is known. It reports
// whether the step has ended.
func (p *plan) run(s *step) (ended bool) {
	if !s.isActive() {
		return false
	}
	for _, i := range slices.Concat(p.targetsIn(s, notTried), p.targetsIn(s, replaced)) {
		if p.count(s, trying) >= p.missingCopies(s) || !p.try(&p.Targets[i]) {
			break
		}
	}
	if s.State == succeeded { // it only lacks copies
		return false
	}
	s.State = p.result(s)
	if s.State == running {
		return false
	}
	p.follow(s)
	return true
}

// result returns the state of a running step after the results of its targets.
func (p *plan) result(s *step) stepState {
	switch {
	case p.count(s, accepted) >= s.Required:
		return succeeded
	case p.count(s, trying)+p.count(s, notTried)+p.count(s, replaced) > 0:
		return running
	}
	return failed
}

// follow starts the steps that follow one that has ended.
func (p *plan) follow(s *step) {
	for _, t := range s.Next {
		next := &p.Steps[t.To]
		if next.State == notReached && t.follows(s.State) {
			next.State = running
		}
	}
}

// follows reports whether t is taken after a step that ended so.
func (t transition) follows(end stepState) bool {
	switch t.Trigger {
	case policy.Always:
		return true
	case policy.Success:
		return end == succeeded
	case policy.Failure:
		return end == failed
	}
	return false
}

// try marks a new or replaced target as one to try. It reports false if that must wait for the results of other relays.
func (p *plan) try(t *target) bool {
	switch {
	case t.here():
		t.State = trying
	case p.countRelays(accepted, unconfirmed) >= maxRelays, t.State == notTried && p.countRelays(accepted, unconfirmed, trying, replaced, refused, timedOut) >= maxTried:
		t.State = skipped
	case p.relaysLeft() == 0:
		return false
	default:
		t.State = trying
	}
	return true
}

// relaysLeft returns how many more relays the message may be sent to now.
func (p *plan) relaysLeft() int {
	return max(maxRelays-p.countRelays(accepted, unconfirmed, trying), 0)
}

// countRelays returns how many other relays are in one of the states.
func (p *plan) countRelays(states ...targetState) (n int) {
	for _, t := range p.Targets {
		if !t.here() && slices.Contains(states, t.State) {
			n++
		}
	}
	return n
}

// count returns how many targets of s are in a state.
func (p *plan) count(s *step, state targetState) (n int) {
	for _, i := range s.Targets {
		if p.Targets[i].State == state {
			n++
		}
	}
	return n
}

// targetsIn returns the targets of s that are in a state.
func (p *plan) targetsIn(s *step, state targetState) (all []int) {
	for _, i := range s.Targets {
		if p.Targets[i].State == state {
			all = append(all, i)
		}
	}
	return all
}

// due returns the targets that the message should be sent to now. They stay the same until the next
// result, except that those that have timed out rotate. The result is empty if the plan is finished. left is the time
// until the message expires.
func (p *plan) due(left time.Duration) (due []int) {
	if p.AllRoutesFailed {
		return p.lastResorts(left)
	}
	relaysLeft := p.relaysLeft()
	for i := range p.Steps {
		for _, t := range p.candidates(&p.Steps[i], left) {
			if slices.Contains(due, t) {
				continue
			}
			if to := p.Targets[t]; to.State != trying && !to.here() {
				relaysLeft--
				if relaysLeft < 0 {
					continue
				}
			}
			due = append(due, t)
		}
	}
	return due
}

// rotationTime is how long a target that has timed out is tried, before another such target is.
const rotationTime = time.Hour

// candidates returns the targets that may still give s the copies that it lacks.
func (p *plan) candidates(s *step, left time.Duration) (due []int) {
	missing := p.missingCopies(s)
	if missing <= 0 {
		return nil
	}
	due = p.targetsIn(s, trying)
	if s.State == succeeded {
		barred := func(i int) bool { return !p.Targets[i].here() && p.relaysLeft() == 0 }
		due = append(due, rotate(slices.DeleteFunc(p.targetsIn(s, timedOut), barred), missing-len(due), left)...)
	}
	return append(due, p.targetsIn(s, replaced)...)
}

// rotate returns at most n of the targets. The choice changes after each rotationTime.
func rotate(targets []int, n int, left time.Duration) (some []int) {
	for i := range min(n, len(targets)) {
		some = append(some, targets[(int(left/rotationTime)+i)%len(targets)])
	}
	return some
}

// standby returns the target that a step would try in place of the one with the index i, or -1.
func (p *plan) standby(i int) int {
	if p.AllRoutesFailed || p.Targets[i].State != trying {
		return -1
	}
	for _, s := range p.Steps {
		if !slices.Contains(s.Targets, i) || p.count(&s, trying) > p.missingCopies(&s) {
			continue
		}
		// If the target is another relay, the standby takes its place within maxRelays.
		if next := p.targetsIn(&s, notTried); next != nil && (!p.Targets[i].here() || p.Targets[next[0]].here() || p.relaysLeft() > 0) {
			return next[0]
		}
	}
	return -1
}

// useStandby lets the standby of a target take its place. The step does not fail by that: the target is still tried, and
// gets its place back if all standbys refuse. Without a standby, useStandby does nothing.
func (p *plan) useStandby(i int, reason string) {
	if next := p.standby(i); next >= 0 {
		p.record(i, replaced, reason)
		p.try(&p.Targets[next])
		p.advance()
	}
}

// isLastResort reports whether a target is the mailbox here, after all routes have failed.
func (p *plan) isLastResort(i int) bool {
	return p.AllRoutesFailed && p.Targets[i].service == mailboxHere
}

// isUndelivered reports whether all routes have failed, and the mailbox here has not taken the message either.
func (p *plan) isUndelivered() bool {
	return p.AllRoutesFailed && p.Targets[p.find(mailboxHere)].State != trying
}

// mayFallBackOn reports whether a target that has failed is tried again if the message ends up undelivered.
func (p *plan) mayFallBackOn(t target) bool {
	return !p.arrived() && !p.storedElsewhere() && (!t.archives() || !p.routes())
}

// undeliveredRotations is after how many times rotationTime an undelivered message goes to another target. The time is
// longer because each new target begins with short delays.
const undeliveredRotations = 6

// lastResorts returns the targets to try after all routes have failed: the mailbox here. While that fails, the targets
// that have failed are tried too, because an owner who has moved never makes room.
func (p *plan) lastResorts(left time.Duration) (due []int) {
	if p.arrived() {
		return nil
	}
	var others []int
	for i, t := range p.Targets {
		switch {
		case p.isLastResort(i):
			if t.State != skipped {
				due = append(due, i)
			}
		case (t.State == timedOut || t.State == refused) && p.isUndelivered() && p.mayFallBackOn(t):
			others = append(others, i)
		}
	}
	return append(due, rotate(others, p.relaysLeft(), left/undeliveredRotations)...)
}

// hasCompetingTargets reports whether more targets may be due than should get the message.
func (p *plan) hasCompetingTargets() bool {
	return p.isUndelivered() || slices.ContainsFunc(p.Steps, func(s step) bool {
		return p.missingCopies(&s) > 0 && p.count(&s, trying)+p.count(&s, replaced) > p.missingCopies(&s)
	})
}

// lowerPriority records that a target fails to take this message while it takes others. The plan remembers that for the last
// few targets, which fits into storage.NoteGrowth.
func (p *plan) lowerPriority(i int) {
	if !p.hasLowPriority(i) {
		p.LowPriority = append(p.LowPriority[max(len(p.LowPriority)+1-maxRelays, 0):], i)
	}
}

// hasLowPriority reports whether the message waits for a target in a separate queue, where it holds up no others.
func (p *plan) hasLowPriority(i int) bool {
	return p.Targets[i].State == refused || slices.Contains(p.LowPriority, i)
}
