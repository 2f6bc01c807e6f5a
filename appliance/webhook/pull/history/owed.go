package history

import (
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// outcome sums up the deliveries of an event at one target.
type outcome struct {
	waits        bool
	known        bool // the target has had the event
	lastAccepted time.Time
}

// outcomeOf goes by the log, and by the ledger for an accepted delivery that has left the log. The ledger also records drops,
// and lets one target stand in for an unknown one, so it counts only if no other delivery in the log explains its record.
func (r *replay) outcomeOf(key event) (o outcome) {
	inLedger, otherMarkers := true, r.markers[key.digest]
	for _, d := range r.events[key] {
		o.waits, o.known = o.waits || d.waits, o.known || d.accepted
		if d.known && !o.known { // it may have been withheld for a delivery that has failed since
			o.known, _ = r.log.Journal.Had(key.digest, key.to)
		}
		if d.accepted && d.ran.After(o.lastAccepted) {
			o.lastAccepted = d.ran
		}
		if d.failed {
			inLedger = inLedger && d.inLedger
		}
		if d.failed && d.marks {
			otherMarkers--
		}
	}
	acceptedHasLeftLog := inLedger && otherMarkers == 0
	o.known = o.known || acceptedHasLeftLog
	return o
}

// mayMark reports whether a delivery's state at a target may have left a mark in the ledger.
func mayMark(t journal.Target) bool { return t.Known || (!hasFailed(t) && t.State != journal.Repeat) }

// owes reports whether d is a failure that no other delivery makes up for. Doctor reports only these, and a replay of the
// failed deliveries runs only these.
func (o outcome) owes(d delivery) bool {
	if !d.failed || o.waits {
		return false
	}
	if d.known { // the owner has replayed an accepted event
		return d.ran.IsZero() || !o.lastAccepted.After(d.ran)
	}
	return !o.known
}

// listOwed is like List, but shows each failure that is not owed as a repeat. The journal stays as it is.
func (l *Log) listOwed(s Selection) entries {
	return func(yield func(journal.Entry, error) bool) {
		r := newReplay(l, s, "")
		settled, err := r.settledFailures()
		if err != nil {
			yield(journal.Entry{}, err)
			return
		}
		for e, err := range l.list(s) {
			for i, t := range e.Targets {
				if hasFailed(t) && settled[place{e.Number, t.To}] {
					e.Targets[i].State = journal.Repeat
				}
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

// settledFailures returns the failures that are not owed.
func (r *replay) settledFailures() (map[place]bool, error) {
	digests := map[[32]byte]bool{}
	for e, err := range r.log.list(r.Selection) {
		switch {
		case err != nil:
			return nil, err
		case e.Event == [32]byte{}:
			r.add(&e, false)
		case e.Failed() && r.log.mayBeKnown(&e):
			digests[e.Event] = true
		}
	}
	if err := r.readEvents(digests, nil); err != nil {
		return nil, err
	}
	settled := map[place]bool{}
	for key, deliveries := range r.events {
		o := r.outcomeOf(key)
		for _, d := range deliveries {
			settled[d.place] = d.failed && !o.owes(d)
		}
	}
	return settled, nil
}

// mayBeKnown reports whether the ledger has an event at any target, or may have missed or forgotten it. Only then is it
// worth searching the log for an accepted delivery.
func (l *Log) mayBeKnown(e *journal.Entry) bool {
	had, err := l.Journal.Had(e.Event, "any") // an unknown target has had what any other has had
	return had || err != nil || len(e.Digests) == 0 || time.Since(e.Received) > journal.Keep
}

// isInLedger reports whether another delivery has put the event of a failure into the ledger, both for its target and for the
// one that it counts as now.
func (l *Log) isInLedger(e *journal.Entry, t journal.Target, now string) bool {
	had := func(to string) bool {
		had, _ := l.Journal.Had(e.Event, to) // after an error, the log alone decides
		return had
	}
	keepsOwnMark := t.Alike && slices.Index(e.Digests, e.Event) == 0
	return e.Event != [32]byte{} && !keepsOwnMark && had(t.To) && had(now)
}
