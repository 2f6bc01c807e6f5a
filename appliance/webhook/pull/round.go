package pull

import (
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A round lasts at most minRound plus roundCommits times the duration of its commits, capped at maxRound. It therefore
// ends early if the program, not the disk, is the bottleneck: a slow program would sit idle between rounds.
const (
	minRound     = 2 * time.Millisecond
	roundCommits = 4
	maxRound     = 150 * time.Millisecond // it is far below the time for which a relay expects the next poll
)

// fewDeliveries is the threshold for batching: a round begins only if a hook has more pending deliveries than this. A
// smaller batch would save too little.
const fewDeliveries = 4

// round is a short batching window after a poll, in which its deliveries are handed over. The acknowledgements and the
// deliveries of the next poll wait until its last delivery reaches a handler, or time runs out. Under load, each delivery
// would otherwise need its own requests, and its own commits on both computers, and the commits of a backlog would leave
// no time for its program.
type round struct {
	last    *pending // the round ends when a handler gets it, or with isQuick when it is answered
	isQuick bool     // its program answers within minRound, so that the last answer can share the call of the others
	isFull  bool     // the batch was full, so more deliveries wait at the relay
	began   time.Time
	saving  time.Duration // how long the commits since the poll have taken
	saved   chan struct{} // closed after its first commit
	ended   chan struct{} // closed at its end
}

// isOn reports whether the round has begun and not ended.
func (r round) isOn() bool { return r.last != nil }

// addCommit notes a commit that has taken so long.
func (r *round) addCommit(took time.Duration) {
	if r.isOn() && r.saving == 0 {
		close(r.saved)
	}
	r.saving += max(took, 1)
}

// left returns how much longer an active round may last.
func (r round) left() time.Duration {
	first := r.last.entry.Targets[0]
	isUntried := first.State == journal.Waiting && first.Tries == 0
	backlogWaits := r.isFull && isUntried
	isAwaited := r.last.live || r.last.changed || backlogWaits
	runsSlowly := r.last.isRunning() && !r.isQuick
	if !isAwaited || runsSlowly {
		return 0
	}
	return min(minRound+roundCommits*r.saving, maxRound) - time.Since(r.began)
}

// awaitPoll returns when the next poll may begin. Unless a backlog waits, that is after the first commit, during which more
// senders come.
func (r round) awaitPoll() {
	if !r.isFull {
		r.await(r.saved)
	}
}

// await returns at an event, which may be nil, or at the end of the round, or after maxRound if a slow commit holds up Run.
func (r round) await(event <-chan struct{}) {
	if r.isOn() {
		select {
		case <-event:
		case <-r.ended:
		case <-time.After(time.Until(r.began.Add(maxRound))):
		}
	}
}

// beginRound starts a round after a poll, unless batching would not pay. If a round trip takes longer than the commits since
// the last poll, the deliveries of waiting senders accumulate at the relay anyway. A backlog waits for its program only while
// that keeps up, because the deliveries of other hooks may be behind it.
func (p *Pull) beginRound(deliveries []sealed) {
	if p.round.isOn() {
		return
	}
	isNear, n := p.polls.quickest <= minRound+p.round.saving, len(deliveries)
	p.round = round{}
	if n == 0 || p.pending[deliveries[n-1].ID] == nil {
		return
	}
	last, hook, isFull := p.pending[deliveries[n-1].ID], deliveries[n-1].Hook, n == p.polls.max
	waiting := p.usage[hook].deliveries
	pays := last.live && isNear && waiting > fewDeliveries
	if isFull {
		pays = waiting <= 2*n && len(p.gathering) == 0
	}
	if pays {
		p.round = round{last: last, isQuick: p.isQuick(last), isFull: isFull, began: time.Now(), saved: make(chan struct{}), ended: make(chan struct{})}
	}
}

// isQuick reports whether the target that answers the sender of a delivery took less than minRound for its last try.
func (p *Pull) isQuick(d *pending) bool {
	q := p.queues[queueKey{d.entry.HookHash, d.entry.Targets[0].To}]
	return q != nil && q.took > 0 && q.took < minRound
}

// endRound ends the round if it is over.
func (p *Pull) endRound() {
	if p.round.isOn() && p.round.left() <= 0 {
		close(p.round.ended)
		p.round.last = nil
	}
}
