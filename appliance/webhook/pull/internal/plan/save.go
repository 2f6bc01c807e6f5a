package plan

import (
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// changes are what the next commit saves.
type changes struct {
	deliveries []*pending
	results    []finished
	needSync   bool // they are more than the results of a burst
}

// afterCommit is what must not happen to a delivery before it is saved.
type afterCommit struct {
	acknowledge bool
	answer      *webhook.Response // for the acknowledgement; UnsavedAnswers has it earlier
	report      bool              // it has a new result
}

// save adds d to the next commit. A settled delivery is pending until then.
func (p *Plan) save(d *pending) {
	p.unsaved.needSync = true
	if d.changed {
		return
	}
	if p.pending[d.entry.ID] == nil {
		p.addPending(d)
	}
	if d.entry.Number == 0 {
		p.saveEarlier(d)
	}
	d.changed = true
	p.unsaved.deliveries = append(p.unsaved.deliveries, d)
}

// saveEarlier saves the delivery that came before a new one to the same path, and went to its handler unsaved. The numbers in
// the log must have the order of arrival, because the hook may get an order later.
func (p *Plan) saveEarlier(d *pending) {
	for other := range p.unsavedNew {
		if !other.changed && other.position < d.position && other.sharesPath(d) {
			p.save(other)
		}
	}
}

func (d *pending) sharesPath(other *pending) bool {
	return d.orderPath == other.orderPath && d.entry.HookHash == other.entry.HookHash
}

// HasUnsaved reports whether a commit is needed.
func (p *Plan) HasUnsaved() bool { return len(p.unsaved.deliveries) > 0 || p.unsaved.needSync }

// Unsaved returns the entries to save in one transaction, and whether that needs a sync. There may be only a sync to make.
func (p *Plan) Unsaved() (entries []*journal.Entry, sync bool) {
	for _, d := range p.unsaved.deliveries {
		entries = append(entries, new(d.copy()))
	}
	return entries, p.unsaved.needSync
}

// UnsavedAnswers returns the responses that the acknowledgements after the next commit will carry.
func (p *Plan) UnsavedAnswers() map[string]webhook.Response {
	answers := map[string]webhook.Response{}
	for _, d := range p.unsaved.deliveries {
		if d.then.acknowledge && d.then.answer != nil {
			answers[d.entry.ID] = *d.then.answer
		}
	}
	return answers
}

// Saved takes back the entries of Unsaved, as the journal has numbered them. Only UnsavedAnswers may come between the two.
func (p *Plan) Saved(now Time, entries []*journal.Entry) {
	p.now = now
	saved := p.unsaved
	p.unsaved = changes{}
	p.syncAt = min(p.syncAt, now.Awake+syncDelay)
	if saved.needSync {
		p.syncAt = Never
	}
	for i, d := range saved.deliveries {
		d.entry = *entries[i]
		p.release(d)
	}
	for _, f := range saved.results {
		p.notePush(f.q, f.d, f.target.State)
		p.reportResult(f)
		p.finish(f.job)
	}
}

// release does what has waited for the commit of a delivery.
func (p *Plan) release(d *pending) {
	if d.then.acknowledge {
		p.step.Acknowledgements = append(p.step.Acknowledgements, Acknowledgement{d.entry.ID, d.then.answer})
	}
	if d.then.report {
		p.step.Tried = append(p.step.Tried, d.copy())
	}
	d.changed, d.then = false, afterCommit{}
	p.keepRequest(d)
	delete(p.unsavedNew, d)
	delete(p.unsavedDigests, d)
	if !d.entry.Waits() && !d.isRunning() {
		p.removePending(d)
	}
}
