package pull

import (
	"context"
	"errors"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// ErrEnded means that Run has returned.
var ErrEnded = errors.New("holdmail pull has ended")

// Again changes deliveries in the journal while Run runs, and hands over those that wait then.
// change is called on the goroutine of Run. Again returns once the changes are saved, or
// journal.ErrNotFound if the log lacks one of the deliveries.
func (p *Pull) Again(ctx context.Context, numbers []uint64, change func(*journal.Entry)) error {
	return p.ask(ctx, func(saved chan<- error) { p.again(numbers, change, saved) })
}

// ask calls begin on the goroutine of Run, and waits for the result of what that begins.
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
	jobs := make([]*job, len(numbers))
	for i, number := range numbers {
		e, err := p.Journal.Find(number)
		if err != nil {
			saved <- err
			return
		}
		jobs[i] = p.jobs[e.ID]
		if jobs[i] == nil {
			jobs[i] = &job{entry: e}
		}
	}
	for _, j := range jobs {
		change(&j.entry)
		j.excluded = false
		if hook, served := p.hooks.served[j.entry.HookHash]; served {
			j.retarget(hook.targets())
		}
		if p.jobs[j.entry.ID] == nil {
			p.addJob(j)
		}
		p.save(j, func() {})
	}
	for _, j := range p.includeEarlier() {
		p.replan(j)
	}
	for _, j := range jobs { // now that all wait, the newest of them counts the others
		if !j.entry.Waits() {
			p.saveWithheld(j)
		}
		p.plan(j)
		p.findNewest(j)
		p.attendTo(j)
	}
	p.unsaved.then = append(p.unsaved.then, func() {
		if !p.status.Updated.IsZero() { // otherwise the first call to the relay reports what waits
			p.updateStatus(func(*Status) {})
		}
		saved <- nil
	})
}

// attendTo does what the owner expects after a change of a job. Its targets are tried at once, and a dropped job is no
// trouble any more.
func (p *Pull) attendTo(j *job) {
	for _, t := range j.entry.Targets {
		l := p.lanes[laneKey{j.entry.HookHash, t.To}]
		switch {
		case l == nil:
		case t.State == journal.Waiting:
			p.look(l)
		case t.State == journal.Dropped && l.trouble != "" && !p.hasFailing(l):
			p.setTrouble(l, "")
		}
	}
}

// hasFailing reports whether a job waits for the target of a lane after a failure, or until it can be reached.
func (p *Pull) hasFailing(l *lane) bool {
	for _, j := range p.jobs {
		if t := j.target(l.to); t != nil && j.entry.HookHash == l.hookHash && (l.down || t.Tries > 0) {
			return true
		}
	}
	return false
}
