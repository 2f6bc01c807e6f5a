package plan

import "time"

// A web server gets a saved delivery only once the disk has it as due. After a crash, the journal marks each delivery that
// was due as a repeat. The results of a burst therefore need no sync each: a power cut can only lose them, not hide that
// their deliveries may have run.

const (
	maxDue    = 64                     // how many deliveries of a queue become due at once
	syncDelay = 100 * time.Millisecond // how long a result may wait for its sync
)

// needsDue reports whether a delivery must become due before its target gets it.
func (p *Plan) needsDue(j *job) bool { return !j.target().Due && p.Inspector.Kind(j.q.to) == URL }

// lookahead returns how many deliveries become due together: as many as the target takes in syncDelay.
func (q *queue) lookahead() int {
	if q.order != "" || q.took == 0 {
		return 1
	}
	return int(min(max(syncDelay/q.took, 1), maxDue))
}

// makeDue makes the delivery at an index of a queue due, together with those that follow it, unless it is due already.
func (p *Plan) makeDue(q *queue, first int) {
	if first < 0 || first >= len(q.ready) || !p.needsDue(q.ready[first]) {
		return
	}
	for _, j := range q.ready[first:min(first+q.lookahead(), len(q.ready))] {
		if t := j.target(); !t.Due && p.isReady(j) {
			t.Due = true
			if j.d.entry.Number != 0 { // Arrival.HandedOut covers a delivery that runs unsaved
				p.save(j.d)
			}
		}
	}
}

// Stop prepares the last commit. It syncs the last results, and saves that nothing is due any more, so that an orderly stop
// marks no delivery that has not run.
func (p *Plan) Stop() {
	for _, d := range p.inOrder() {
		for i, t := range d.entry.Targets {
			if t.Due && d.entry.Number != 0 {
				d.entry.Targets[i].Due = false
				p.save(d)
			}
		}
	}
	p.unsaved.needSync = p.unsaved.needSync || p.syncAt != Never
}

// sharesSync reports whether the result of a delivery that was due may wait for a later sync, because it is part of a burst.
func (p *Plan) sharesSync(q *queue) bool {
	moreFollow := len(q.ready) > 0 && p.isReady(q.ready[0])
	return (moreFollow || p.syncAt != Never) && q.lookahead() > 1
}
