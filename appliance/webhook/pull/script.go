package pull

import (
	"errors"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// script is a Handler that runs a child process. The child ends with pull, and may itself stop pull, so each run counts as
// a try even if it leaves no result.
type script interface {
	// CheckStart returns nil if Deliver is likely to run the program. After an error, pull skips the commit that records the start.
	CheckStart(Hook) error
}

// maxCutShort is how many runs in a row may be cut short. A script that restarts pull would otherwise run for ever.
const maxCutShort = 3

var errCutShort = errors.New("the run was cut short: pull was stopped")

// saveStart saves that a script is about to run.
func (p *Pull) saveStart(q *targetQueue, d *pending, saved chan<- error) {
	now := p.Now()
	p.Journal.SetRunning(d.entry.ID, q.to, now)
	if t := d.target(q.to); t != nil {
		t.Started, t.NextTry = now, time.Time{}
		if t.Tries == 0 { // any error is from an earlier failure to start the script
			t.Error = ""
		}
	}
	if q.failedProbes > 0 {
		p.setProblem(q, "")
	}
	p.save(d, func() { saved <- nil })
}

// endRun undoes saveStart, and says that the target no longer has the delivery.
func (p *Pull) endRun(d *pending, to string) {
	p.Journal.SetRunning(d.entry.ID, to, time.Time{})
	for i, t := range d.entry.Targets {
		if t.To == to && !t.Started.IsZero() {
			d.entry.Targets[i].Started = time.Time{}
			p.markChanged(d)
		}
	}
}

// limitCutShort sets a delivery aside at each target whose script was cut short too often.
func (p *Pull) limitCutShort(d *pending) {
	for i, t := range d.entry.Targets {
		if t.State == journal.Waiting && t.CutShort >= maxCutShort {
			d.entry.Targets[i].State = journal.SetAside
			p.Log.Error("delivery set aside: its script was cut short too often, and may itself stop pull; holdmail hook replay hands it over again",
				"id", d.entry.ID, "hook", d.entry.Hook, "tries", t.Tries)
			p.saveWithheld(d)
		}
	}
}
