package plan

import (
	"slices"

	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A sender's resend is withheld while an earlier delivery of the same event waits, and the sender then stops resending. The
// program may still refuse the earlier delivery, for example because its signature is too old. The latest resend then
// replaces it.

// noteResend handles a new delivery that is withheld as a repeat. If an earlier delivery of the event still waits,
// noteResend ends its backoff, and records a newly signed resend as its fallback.
func (p *Plan) noteResend(resend *pending) {
	for _, withheld := range resend.entry.Targets {
		if withheld.State != journal.Repeat {
			continue
		}
		for _, d := range p.pending {
			if !d.waitsWithEventOf(resend, withheld.To) {
				continue
			}
			if withheld.Error != identity.WithheldCopy && !resend.entry.Verbatim { // equal bytes would fare no better
				d.target(withheld.To).Retry = resend.entry.ID
				p.save(d)
			}
			p.endPause(p.jobOf(d, withheld.To))
		}
	}
}

// waitsWithEventOf reports whether d belongs to the same event as another delivery, and waits for a target. After a
// change of repeats=, that event may be only one of d's digests.
func (d *pending) waitsWithEventOf(other *pending, to string) bool {
	event := other.entry.Event
	hasEvent := d.entry.Event == event || slices.Contains(d.entry.Digests, event)
	return hasEvent && event != [32]byte{} && d.target(to) != nil
}

// yieldToUnsaved withholds a replayed delivery if a sender's resend of the same event is pending but unsaved. The replay
// reads only the journal, so it could not see that resend.
func (p *Plan) yieldToUnsaved(d *pending) {
	for resend := range p.unsavedNew {
		for t := range d.waiting() {
			if !t.Chosen && resend.waitsWithEventOf(d, t.To) {
				p.withhold(d, t, journal.Repeat, "withheld: another try of this event is running")
			}
		}
	}
}

// releaseResend hands over the withheld resend of a delivery that is refused or set aside.
func (p *Plan) releaseResend(d *pending) {
	for i, t := range d.entry.Targets {
		if !t.Failed() || t.Known || t.Retry == "" {
			continue
		}
		d.entry.Targets[i].Retry = ""
		resend := p.findLater(d, t.Retry)
		if resend == nil {
			continue
		}
		waiting := journal.Target{To: t.To, State: journal.Waiting, Marked: t.Marked, Alike: t.Alike}
		if withheld := resend.targetIn(journal.Repeat, t.To); withheld != nil {
			*withheld = waiting
		} else if !slices.ContainsFunc(resend.entry.Targets, func(other journal.Target) bool { return other.To == t.To }) {
			resend.entry.Targets = append(resend.entry.Targets, waiting) // the hook has got this target since
		}
		p.save(d)
		p.save(resend)
		p.plan(resend)
	}
}

// findLater returns the delivery with an id that has come after d, or nil if it has left the log.
func (p *Plan) findLater(d *pending, id string) *pending {
	if later := p.pending[id]; later != nil {
		return later
	}
	for e, err := range p.History.Newest() {
		switch {
		case err != nil:
			p.fail(err)
			return nil
		case e.ID == id:
			return &pending{entry: e}
		case e.Number <= d.entry.Number:
			return nil
		}
	}
	return nil
}
