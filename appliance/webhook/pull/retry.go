package pull

import (
	"slices"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A sender's retry is withheld while an earlier try of its event waits, and the sender then sends no more. The program may
// yet refuse the earlier one, as for the age of its signature. The latest retry then takes its place.

// noteRetry names a new delivery in the earlier try for which it is withheld, if that still waits.
func (p *Pull) noteRetry(retry *pending) {
	for _, withheld := range retry.entry.Targets {
		if withheld.State != journal.Repeat || retry.entry.Event == [32]byte{} {
			continue
		}
		if isCopy, _ := p.isKnownTo(retry.entry.Digests[0], withheld.To); isCopy { // initialTarget has just read it
			continue
		}
		for _, d := range p.pending {
			if t := d.target(withheld.To); t != nil && d.entry.Event == retry.entry.Event {
				t.Retry = retry.entry.ID
				p.save(d, func() {})
			}
		}
	}
}

// releaseRetry hands over the withheld retry of a delivery that is refused or set aside.
func (p *Pull) releaseRetry(d *pending) {
	for i, t := range d.entry.Targets {
		if t.Retry == "" || t.Known || t.State != journal.Refused && t.State != journal.SetAside {
			continue
		}
		d.entry.Targets[i].Retry = ""
		retry := p.findLater(d, t.Retry)
		if retry == nil {
			continue
		}
		waiting := journal.Target{To: t.To, State: journal.Waiting, Marked: t.Marked, Alike: t.Alike}
		if withheld := retry.targetIn(journal.Repeat, t.To); withheld != nil {
			*withheld = waiting
		} else if !slices.ContainsFunc(retry.entry.Targets, func(other journal.Target) bool { return other.To == t.To }) {
			retry.entry.Targets = append(retry.entry.Targets, waiting) // the hook has got this target since
		}
		if p.pending[retry.entry.ID] == nil {
			p.addPending(retry)
		}
		p.markChanged(d)
		p.save(retry, func() {})
		p.plan(retry)
	}
}

// findLater returns the delivery with an id that has come after d, or nil if it has left the log.
func (p *Pull) findLater(d *pending, id string) *pending {
	if later := p.pending[id]; later != nil {
		return later
	}
	for e, err := range p.Journal.Newest() {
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
