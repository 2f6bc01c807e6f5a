package plan

import (
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A script ends with pull, and may itself stop pull, so each run counts as a try even if it leaves no result.

// maxCutShort is how many runs in a row may be cut short. A script that restarts pull would otherwise run for ever.
const maxCutShort = 3

// ScriptStarts notes that the script of a try is about to run. It may do so after the next commit.
func (p *Plan) ScriptStarts(now Time, id, to string) {
	p.now = now
	d := p.pending[id]
	if t := d.target(to); t != nil {
		t.Started, t.NextTry = now.Wall, time.Time{}
		if t.Tries == 0 { // any error is from an earlier failure to start the script
			t.Error = ""
		}
	}
	if q := p.queueOf(d, to); q.failedProbes > 0 {
		p.setProblem(q, "")
	}
	p.save(d)
}

// limitCutShort sets a delivery aside at each target whose script was cut short too often.
func (p *Plan) limitCutShort(d *pending) {
	for t := range d.waiting() {
		if t.CutShort >= maxCutShort && p.withhold(d, t, journal.SetAside, t.Error) {
			p.notify(Error, d, "delivery set aside: its script was cut short too often, and may itself stop pull; holdmail hook replay hands it over again", "tries", t.Tries)
		}
	}
}
