package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// outcome sums up the deliveries of an event at one target. A number is 0 if there is no such delivery.
type outcome struct {
	waiting      uint64
	accepted     uint64 // the one that was accepted last
	lastAccepted time.Time
	known        uint64 // one that shows that the target has had the event, although it is not accepted now
}

func (r *replay) outcomeOf(key event) (o outcome) {
	for _, d := range r.events[key] {
		switch {
		case d.waits:
			o.waiting = d.number
		case d.accepted && !d.ran.Before(o.lastAccepted):
			o.accepted, o.lastAccepted = d.number, d.ran
		case d.known && !d.accepted:
			if had, _ := r.log.Journal.Had(key.digest, key.to); had { // it may have been withheld for a delivery that has failed since
				o.known = d.number
			}
		}
	}
	return o
}

// madeUpBy returns the number of the delivery that makes up for the failure d, or 0.
func (o outcome) madeUpBy(d delivery) uint64 {
	isRerun := d.known // the owner has replayed an accepted event
	switch {
	case !isRerun:
		return cmp.Or(o.accepted, o.waiting, o.known)
	case !d.ran.IsZero() && o.lastAccepted.After(d.ran):
		return o.accepted
	}
	return o.waiting
}

// owes reports whether d is a failure that no other delivery makes up for. Doctor reports only these, and a replay of the
// failed deliveries runs only these.
func (o outcome) owes(d delivery) bool { return d.failed && o.madeUpBy(d) == 0 }

// leavesOut reports whether a replay by id with Selection.Owed leaves a target as it is.
func (r *replay) leavesOut(e *journal.Entry, t journal.Target) bool {
	if !r.Owed || !r.isByID() || r.to != "" || t.State == journal.Waiting {
		return false
	}
	key := r.eventOf(e, t)
	o := r.outcomeOf(key)
	isRightlyWithheld := t.State == journal.Repeat && !slices.ContainsFunc(r.events[key], o.owes)
	isFailedRerun := e.Event == [32]byte{} && t.Known && t.Chosen // with an event, o has that
	return t.State == journal.Accepted || t.State == journal.Superseded || isRightlyWithheld || isFailedRerun || cmp.Or(o.accepted, o.waiting, o.known) != 0
}

// madeUp maps each failure to the number of the delivery that makes up for it, or to 0 if it is owed.
type madeUp map[place]uint64

// mark sets Target.MadeUpBy in a copy of a delivery.
func (m madeUp) mark(e journal.Entry) journal.Entry {
	e.Targets = slices.Clone(e.Targets)
	for i, t := range e.Targets {
		if t.Failed() {
			e.Targets[i].MadeUpBy = m[place{e.Number, t.To}]
		}
	}
	return e
}

// marked is like mark for a delivery by itself.
func (l *Log) marked(e journal.Entry) (journal.Entry, error) {
	if !e.Failed() {
		return e, nil
	}
	m, err := l.findMadeUp(func(yield func(journal.Entry, error) bool) { yield(e, nil) })
	return m.mark(e), err
}

// findMadeUp looks at the failures among some deliveries. It searches the log once, unless these make up for each other.
func (l *Log) findMadeUp(all entries) (madeUp, error) {
	m, listed, doubtful := madeUp{}, newReplay(l, Selection{}, ""), map[[32]byte]bool{}
	for e, err := range all {
		if err != nil {
			return nil, err
		}
		listed.add(&e, false)
		if e.Failed() && e.Event != [32]byte{} && l.mayBeKnown(&e) {
			doubtful[e.Event] = true
		}
	}
	owed := m.add(listed)
	maps.DeleteFunc(doubtful, func(digest [32]byte, _ bool) bool { return !owed[digest] })
	whole := newReplay(l, Selection{}, "")
	err := whole.readEvents(doubtful, nil)
	m.add(whole)
	return m, err
}

// add takes in the failures that r has read, and returns the digests of the events that are owed.
func (m madeUp) add(r *replay) (owed map[[32]byte]bool) {
	owed = map[[32]byte]bool{}
	for key, deliveries := range r.events {
		o := r.outcomeOf(key)
		for _, d := range deliveries {
			if d.failed {
				m[d.place] = o.madeUpBy(d)
			}
			if o.owes(d) {
				owed[key.digest] = true
			}
		}
	}
	return owed
}

// mayBeKnown reports whether the ledger has an event at any target, or may have missed or forgotten it. Only then is it
// worth searching the log for an accepted delivery.
func (l *Log) mayBeKnown(e *journal.Entry) bool {
	had, err := l.Journal.Had(e.Event, "any") // an unknown target has had what any other has had
	return had || err != nil || len(e.Digests) == 0 || time.Since(e.Received) > journal.Keep
}
