package pull

import (
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// changes are the jobs to save with the next commit.
type changes struct {
	jobs    []*job
	then    []func() // to run after the commit
	stalled bool     // the disk is full: the changes must be saved before anything else is handed over
}

// save has a job saved, and then runs then. Whatever must not happen twice after a crash waits
// for that.
func (p *Pull) save(j *job, then func()) {
	if j.entry.Number == 0 && !j.changed {
		p.saveEarlier(j)
	}
	p.markChanged(j)
	p.unsaved.then = append(p.unsaved.then, then)
}

// saveEarlier saves the job that came before a new one to the same path, and went to its handler unsaved. The numbers in
// the log must have the order of arrival, because the hook may get an order later.
func (p *Pull) saveEarlier(j *job) {
	for other := range p.fresh {
		if other.order < j.order && other.lanePath == j.lanePath && other.entry.HookHash == j.entry.HookHash {
			p.markChanged(other)
		}
	}
}

func (p *Pull) markChanged(j *job) {
	if !j.changed {
		j.changed = true
		p.unsaved.jobs = append(p.unsaved.jobs, j)
	}
}

func (p *Pull) canCommit() bool {
	return len(p.unsaved.jobs)+len(p.unsaved.then) > 0 && !p.unsaved.stalled && p.failure == nil
}

// commit saves all changes in one transaction.
func (p *Pull) commit() {
	if !p.canCommit() {
		return
	}
	entries := make([]*journal.Entry, len(p.unsaved.jobs))
	for i, j := range p.unsaved.jobs {
		entries[i] = &j.entry
	}
	if err := p.Journal.Save(p.Now(), entries...); err != nil {
		p.writeFailed(err)
		return
	}
	p.pauses.journal.reset()
	saved := p.unsaved
	p.unsaved = changes{}
	for _, j := range saved.jobs {
		j.changed = false
		j.request = nil // the journal has it now
		delete(p.fresh, j)
		delete(p.checked, j)
		if !j.entry.Waits() && !j.isRunning() {
			p.removeJob(j)
		}
	}
	for _, then := range saved.then {
		then()
	}
}

// writeFailed waits for space if the disk is full. Until then, deliveries stay where they are,
// because their results could not be saved.
func (p *Pull) writeFailed(err error) {
	if p.Once || !durable.IsFull(err) {
		p.fail(err)
		return
	}
	if p.status.Trouble != err.Error() {
		p.Log.Error("the journal cannot be written; deliveries wait until there is space", "cause", err)
	}
	p.updateStatus(func(s *Status) { s.Trouble = err.Error() })
	p.unsaved.stalled = true
	p.after(p.pauses.journal.next(), func() {
		p.unsaved.stalled = false
		p.commit() // before anything is handed over
	})
}
