package file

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
	// maxSkipped is the most commits in a row that do not linger because waiting has not raised the rate.
	maxSkipped = 127
	// usefulWaitsNeeded is how many waits in a row must raise the rate to end the skipping. A few do so by chance while a small batch grows.
	usefulWaitsNeeded = 8
)

// linger decides how long a leader waits for the callers of the last commit to come back with their next tasks. Without
// it, busy callers form two groups that wait for each other's commits. One group is faster if its callers are back in less
// than the time of a commit. The writer's mutex guards it.
type linger struct {
	commitTimes [4]time.Duration // how long the last commits took
	ended       time.Time        // when the last commit ended
	callers     int              // tasks in the last commit; 0 if the next one does not wait for their callers
	queued      int              // tasks that have come during it
	returned    int              // tasks that have come since
	latest      time.Time        // when the last of these came

	toSkip, nextSkip int // how many more commits do not linger, and how many will not after the next useless wait
	usefulWaits      int // waits in a row that have raised the rate
}

// committed notes a commit before its callers are answered. waiting is the number of tasks that have come during it.
func (l *linger) committed(tasks []*task, waiting int, took time.Duration) {
	copy(l.commitTimes[1:], l.commitTimes[:])
	l.commitTimes[0], l.ended, l.callers, l.returned = took, time.Now(), 0, 0
	bytes := 0
	for _, t := range tasks {
		bytes += t.Bytes
	}
	switch {
	case l.toSkip > 0:
		l.toSkip--
	case l.commitTime() >= slowCommit && bytes <= lingerBytes && len(tasks)+waiting >= lingerCallers:
		l.callers, l.queued = len(tasks), waiting
	}
}

// commitTime returns the time of a commit. One stall of the disk does not change it.
func (l *linger) commitTime() time.Duration { return slices.Min(l.commitTimes[:]) }

// taskArrived notes a new task.
func (l *linger) taskArrived() {
	if l.callers > 0 {
		l.returned, l.latest = l.returned+1, time.Now()
	}
}

// remaining returns how much longer the leader should wait: at most the time of the commit that the wait can save. Once most
// callers are back, the others get little time, because they may have finished.
func (l *linger) remaining() time.Duration {
	if l.returned >= l.callers {
		return 0
	}
	left := time.Until(l.ended.Add(l.commitTime()))
	if 4*l.returned >= 3*l.callers {
		return min(left, time.Until(l.latest.Add(l.commitTime()/8)))
	}
	return left
}

// raisesRate reports whether the tasks that are here give a rate that is a tenth higher than with two groups, which
// take two commits for all.
func (l *linger) raisesRate() bool {
	here, all := time.Duration(l.queued+l.returned), time.Duration(l.queued+l.callers)
	return here*2*l.commitTime()/all > (l.commitTime()+time.Since(l.ended))*11/10
}

// end notes that the next commit begins. Waiting is useless if callers need the processor for long, or come only once. The
// first such wait may be chance, and each further one doubles the number of commits until the next.
func (l *linger) end(waited bool) {
	switch {
	case l.callers == 0:
	case l.raisesRate():
		l.usefulWaits = min(l.usefulWaits+1, usefulWaitsNeeded)
		if l.usefulWaits == usefulWaitsNeeded {
			l.nextSkip = 0
		}
	case waited:
		l.toSkip, l.usefulWaits = l.nextSkip, 0
		l.nextSkip = min(2*l.nextSkip+1, maxSkipped)
	}
	l.callers = 0
}
