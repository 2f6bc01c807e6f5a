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
	p.Targets[i].State, p.Targets[i].Waited = accepted, 0
	p.advance()
}

// refuse records that a target will never take the message.
func (p *plan) refuse(i int, reason string) {
	p.fail(i, refused, reason)
}

// doubt records that a target may have the message, but not so that the plan can rely on it.
func (p *plan) doubt(i int, reason string) {
	p.fail(i, doubted, reason)
}

// giveUp records that a target could not be reached for too long. The plan goes on without it, but a
// Store step that has succeeded still tries it if a copy is missing.
func (p *plan) giveUp(i int, reason string) {
	p.fail(i, late, reason)
}

func (p *plan) fail(i int, state targetState, reason string) {
	if p.Targets[i].State == accepted || p.Returned {
		return
	}
	p.Targets[i].State, p.Targets[i].Reason, p.Targets[i].Waited = state, reason, 0
	p.forgetReasons(i)
	p.advance()
}

// maxReasons is how many reasons a plan keeps. They must fit into storage.NoteGrowth.
const maxReasons = 4

// forgetReasons removes the reasons that are too many, but not that of the target with the index keep.
func (p *plan) forgetReasons(keep int) {
	kept := 1
	for i := range slices.Backward(p.Targets) {
		if t := &p.Targets[i]; i != keep && t.Reason != "" {
			if kept++; kept > maxReasons {
				t.Reason = ""
			}
		}
	}
}

// triesAgain reports whether a late target may still get the message.
func (p *plan) triesAgain(i int) bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool {
		return (s.State == running || s.State == succeeded) && s.Desired > 1 && slices.Contains(s.Targets, i)
	})
}

// advance reaches all steps that the results allow, and chooses the targets to try. If all routes have
// failed, the message returns to the mailbox here.
func (p *plan) advance() {
	for changed := true; changed; {
		changed = false
		for i := range p.Steps {
			changed = p.run(&p.Steps[i]) || changed
		}
	}
	if !p.arrived() && len(p.due(0)) == 0 {
		p.Returned = true
		p.Targets[p.find(mailboxHere)].State = trying
	}
}

// run chooses the targets of a step to try, and ends the step if its result is known. It reports
// whether the step has ended.
func (p *plan) run(s *step) (ended bool) {
	if s.State != running && s.State != succeeded {
		return false
	}
	for _, i := range s.Targets {
		if p.count(s, accepted)+p.count(s, trying) >= s.Desired || !p.try(&p.Targets[i]) {
			break
		}
	}
	if s.State == succeeded { // it only lacks copies
		return false
	}
	if s.State = p.result(s); s.State == running {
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
	case p.count(s, trying)+p.count(s, notTried) > 0:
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

// try marks a target as one to try, unless it was tried already. It reports false if that must wait for the results of
// other relays.
func (p *plan) try(t *target) bool {
	switch {
	case t.State != notTried:
	case t.here():
		t.State = trying
	case p.others(accepted, doubted) >= maxRelays, p.others(accepted, doubted, trying, refused, late) >= maxTried:
		t.State = skipped
	case p.vacancies() == 0:
		return false
	default:
		t.State = trying
	}
	return true
}

// vacancies returns how many more relays the message may be sent to now.
func (p *plan) vacancies() int { return max(maxRelays-p.others(accepted, doubted, trying), 0) }

// others returns how many other relays are in one of the states.
func (p *plan) others(states ...targetState) (n int) {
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

// due returns the targets that the message should be sent to now. They stay the same until the next
// result, except that late ones take turns. The result is empty if the plan is finished. left is the time
// until the message expires.
func (p *plan) due(left time.Duration) (due []int) {
	if p.Returned {
		if home := p.find(mailboxHere); p.Targets[home].State != accepted {
			return []int{home}
		}
		return nil
	}
	vacancies := p.vacancies()
	for i := range p.Steps {
		for _, t := range p.missing(&p.Steps[i], left) {
			if slices.Contains(due, t) {
				continue
			}
			if to := p.Targets[t]; to.State == late && !to.here() {
				if vacancies--; vacancies < 0 {
					continue
				}
			}
			due = append(due, t)
		}
	}
	return due
}

// turn is how long a late target is tried before it is the turn of another one.
const turn = time.Hour

// missing returns the targets that may still give s the copies that it lacks.
func (p *plan) missing(s *step, left time.Duration) (due []int) {
	if s.State != running && s.State != succeeded {
		return nil
	}
	lacking := s.Desired - p.count(s, accepted)
	if lacking <= 0 {
		return nil
	}
	var others []int
	for _, t := range s.Targets {
		switch p.Targets[t].State {
		case trying:
			due = append(due, t)
		case late:
			others = append(others, t)
		}
	}
	if s.State != succeeded {
		return due
	}
	for i := range min(lacking-len(due), len(others)) {
		due = append(due, others[(int(left/turn)+i)%len(others)])
	}
	return due
}
