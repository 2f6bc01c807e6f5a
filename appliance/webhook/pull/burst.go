package pull

import (
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A web server gets a saved delivery only once the disk has it as due. After a crash, the journal marks each delivery that
// was due as a repeat. The results of a burst therefore need no sync each: a power cut can only lose them, not hide that
// their deliveries may have run.

const (
	maxDue    = 64                     // how many deliveries of a queue become due at once
	syncDelay = 100 * time.Millisecond // how long a result may wait for its sync
)

// isScript reports whether a target runs a child process, whose start is saved by saveStart.
func (p *Pull) isScript(to string) bool {
	handler, err := p.Targets(to)
	_, isScript := handler.(script)
	return isScript || err != nil // without a handler nothing runs
}

// needsDue reports whether a delivery must become due before the target of a queue gets it.
func (p *Pull) needsDue(q *targetQueue, d *pending) bool {
	t := d.target(q.to)
	return t != nil && !t.Due && !p.isScript(q.to)
}

// lookahead returns how many deliveries become due together: as many as the target takes in syncDelay.
func (q *targetQueue) lookahead() int {
	if q.order != "" || q.took == 0 {
		return 1
	}
	return int(min(max(syncDelay/q.took, 1), maxDue))
}

// makeDue makes the delivery at an index of a queue due, together with those that follow it, unless it is due already.
func (p *Pull) makeDue(q *targetQueue, first int) {
	if first < 0 || first >= len(q.ready) || !p.needsDue(q, q.ready[first]) {
		return
	}
	for _, d := range q.ready[first:min(first+q.lookahead(), len(q.ready))] {
		if t := d.target(q.to); t != nil && !t.Due {
			t.Due = true
			if d.entry.Number != 0 { // mayHaveRun covers a delivery that runs unsaved
				p.markChanged(d)
			}
		}
	}
}

// withdrawDue syncs the last results, and saves that nothing is due any more, so that an orderly stop marks no delivery.
func (p *Pull) withdrawDue() {
	for _, d := range p.pending {
		for i, t := range d.entry.Targets {
			if t.Due && d.entry.Number != 0 {
				d.entry.Targets[i].Due = false
				p.markChanged(d)
			}
		}
	}
	p.unsaved.needSync = p.unsaved.needSync || !p.unsyncedSince.IsZero()
	p.commit()
}

// mayHaveRun reports whether a new delivery may have reached a target before a crash, without being saved. The relay has
// then handed it out before, or cannot know that any more.
func (p *Pull) mayHaveRun(s *sealed, hook Hook, t journal.Target) bool {
	mayBeHandedOut := s.Attempt > 1 || s.Restarted
	return mayBeHandedOut && t.State == journal.Waiting && hook.Order == "" && p.Journal.Interrupted() && !p.isScript(t.To)
}

// sharesSync reports whether the result of a delivery that was due may wait for a later sync, because it is part of a burst.
func (p *Pull) sharesSync(q *targetQueue) bool {
	isBurst := len(q.ready) > 0 || !p.unsyncedSince.IsZero()
	return isBurst && q.lookahead() > 1
}

// syncSoon makes sure that a commit follows results without a sync within syncDelay.
func (p *Pull) syncSoon() {
	if !p.unsyncedSince.IsZero() {
		return
	}
	since := time.Now()
	p.unsyncedSince = since
	p.after(syncDelay, func() {
		if p.unsyncedSince.Equal(since) {
			p.unsaved.needSync = true
		}
	})
}
