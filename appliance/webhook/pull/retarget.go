package pull

import (
	"maps"
	"slices"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// targets returns the targets of a hook. "" stands for the usual one.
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
	p.readSequences()
	for _, j := range slices.SortedFunc(maps.Values(p.jobs), func(a, b *job) int { return a.order - b.order }) {
		if !j.excluded {
			p.replan(j)
		}
	}
	for _, l := range p.lanes {
		l.order = p.orderOf(l.laneKey)
		slices.SortFunc(l.ready, l.compare)
		if hook, served := p.hooks.served[l.hookHash]; !served || !slices.Contains(hook.targets(), l.to) {
			p.setTrouble(l, "")
		}
	}
}

// replan gives a job the present targets of its hook, and plans it.
func (p *Pull) replan(j *job) {
	if hook, served := p.hooks.served[j.entry.HookHash]; served && j.retarget(hook.targets()) {
		p.save(j, func() { p.tell(j) })
	}
	p.plan(j)
}

// plan puts a job into the lanes of its targets. If its hook was removed, it waits for a while, in
// case the hook comes back.
func (p *Pull) plan(j *job) {
	_, served := p.hooks.served[j.entry.HookHash]
	if !served {
		p.after(hookGrace, func() { p.abandon(j) })
	}
	p.applyRules(j)
	p.dequeue(j)
	for _, t := range j.entry.Targets {
		if served || t.Extra {
			p.enqueue(j, t.To)
		}
	}
}

// retarget replaces the targets for which a job waits by those that its hook has now. It reports
// whether that has changed the job.
func (j *job) retarget(now []string) bool {
	isReplaced := func(t journal.Target) bool {
		return t.State == journal.Waiting && !t.Extra && !slices.Contains(now, t.To)
	}
	i := slices.IndexFunc(j.entry.Targets, isReplaced)
	if i < 0 {
		return false // all that it waits for are still targets of the hook
	}
	old := j.entry.Targets[i]
	j.entry.Targets = slices.DeleteFunc(j.entry.Targets, isReplaced)
	for _, to := range now {
		if !slices.ContainsFunc(j.entry.Targets, func(t journal.Target) bool { return t.To == to }) {
			j.entry.Targets = append(j.entry.Targets, journal.Target{To: to, State: journal.Waiting, Chosen: old.Chosen, Superseded: old.Superseded})
		}
	}
	return true
}

// abandon sets a delivery aside if its hook is still missing, and the hooks have not changed lately.
func (p *Pull) abandon(j *job) {
	if _, served := p.hooks.served[j.entry.HookHash]; served || p.Now().Sub(p.hooks.changed) < hookGrace {
		return
	}
	changed := false
	for i, t := range j.entry.Targets {
		if t.State == journal.Waiting && !t.Extra {
			j.entry.Targets[i].State, j.entry.Targets[i].Error = journal.SetAside, "its hook was removed"
			changed = true
		}
	}
	if changed {
		p.Log.Warn("delivery set aside: its hook was removed", "id", j.entry.ID, "hook", j.entry.Hook)
		p.saveWithheld(j)
	}
}
