package bolt

import (
	"slices"
	"time"
)

const (
	// slowCommit is the least time of a commit at which lingering is worth a timer.
	slowCommit = 4 * time.Millisecond
	// lingerBytes is the most bytes of bodies after which a leader lingers. The time of a larger commit depends on its
	// size, so sharing it saves little.
	lingerBytes = 256 << 10
	// lingerCallers is the least number of callers for which a leader lingers. Two may be a lone sender and the work that
	// the relay does for it.
	lingerCallers = 3
	// maxSkipped is the most commits in a row that do not linger because it has not paid.
	maxSkipped = 127
	// paidInARow is how many waits must pay to end the skipping. A few pay by chance while a small batch grows.
	paidInARow = 8
)

// linger decides how long a leader waits for the callers of the last commit to come back with their next tasks. Without
// it, busy callers form two groups that wait for each other's commits. One group is faster if its callers are back in less
// than the time of a commit. The writer's mutex guards it.
type linger struct {
	took    [4]time.Duration // by the last commits
	ended   time.Time        // the last commit
	callers int              // of the last commit; 0 if the next one does not wait for them
	others  int              // tasks that have come during it
	back    int              // tasks that have come since
	latest  time.Time        // when the last of these came

	skip, skipped int // commits that are still not to linger, and how many the next wait in vain adds
	paid          int // waits in a row
}

// committed notes a commit before its callers are answered. waiting is the number of tasks that have come during it.
func (l *linger) committed(tasks []*task, waiting int, took time.Duration) {
	copy(l.took[1:], l.took[:])
	l.took[0], l.ended, l.callers, l.back = took, time.Now(), 0, 0
	bytes := 0
	for _, t := range tasks {
		bytes += t.bytes
	}
	switch {
	case l.skip > 0:
		l.skip--
	case l.commitTime() >= slowCommit && bytes <= lingerBytes && len(tasks)+waiting >= lingerCallers:
		l.callers, l.others = len(tasks), waiting
	}
}

// commitTime returns the time of a commit. One stall of the disk does not change it.
func (l *linger) commitTime() time.Duration { return slices.Min(l.took[:]) }

// came notes a new task.
func (l *linger) came() {
	if l.callers > 0 {
		l.back, l.latest = l.back+1, time.Now()
	}
}

// left returns how much longer the leader should wait: at most the time of the commit that the wait can save. Once most
// callers are back, the others get little time, because they may have finished.
func (l *linger) left() time.Duration {
	if l.back >= l.callers {
		return 0
	}
	left := time.Until(l.ended.Add(l.commitTime()))
	if 4*l.back >= 3*l.callers {
		return min(left, time.Until(l.latest.Add(l.commitTime()/8)))
	}
	return left
}

// hasPaid reports whether the tasks that are here give a rate that is a tenth higher than with two groups, which
// take two commits for all.
func (l *linger) hasPaid() bool {
	here, all := time.Duration(l.others+l.back), time.Duration(l.others+l.callers)
	return here*2*l.commitTime()/all > (l.commitTime()+time.Since(l.ended))*11/10
}

// end notes that the next commit begins. Waits do not pay if callers need the processor for long, or come only once. The
// first such wait may be chance, and each further one doubles the number of commits until the next.
func (l *linger) end(waited bool) {
	switch {
	case l.callers == 0:
	case l.hasPaid():
		l.paid = min(l.paid+1, paidInARow)
		if l.paid == paidInARow {
			l.skipped = 0
		}
	case waited:
		l.skip, l.paid = l.skipped, 0
		l.skipped = min(2*l.skipped+1, maxSkipped)
	}
	l.callers = 0
}
