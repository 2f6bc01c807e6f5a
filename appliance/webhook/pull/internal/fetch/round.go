package fetch

import "time"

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
	last    string // the round ends when a handler gets the delivery with this id, or with isQuick when it is answered
	isQuick bool   // its program answers within minRound, so that the last answer can share the call of the others
	isFull  bool   // the batch was full, so more deliveries wait at the relay
	began   time.Time
	saving  time.Duration // how long the commits since the poll have taken
	saved   chan struct{} // closed after its first commit
	ended   chan struct{} // closed at its end
}

// isOn reports whether the round has begun and not ended.
func (r round) isOn() bool { return r.last != "" }

// Committed notes a commit that has taken so long.
func (f *Fetcher) Committed(took time.Duration) {
	if f.round.isOn() && f.round.saving == 0 {
		close(f.round.saved)
	}
	f.round.saving += max(took, 1)
}

// left returns how much longer an active round may last, given the progress of its last delivery.
func (r round) left(last Progress) time.Duration {
	backlogWaits := r.isFull && last.Untried
	isAwaited := last.Live || last.Changed || backlogWaits
	runsSlowly := last.Running && !r.isQuick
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

// await returns at an event, which may be nil, or at the end of the round, or after maxRound if a slow commit holds up the loop.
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
func (f *Fetcher) beginRound(deliveries []Delivery) {
	if f.round.isOn() {
		return
	}
	isNear, n := f.quickest <= minRound+f.round.saving, len(deliveries)
	f.round = round{}
	if n == 0 {
		return
	}
	id, isFull := deliveries[n-1].ID, n == f.max
	last := f.Sink.Progress(id)
	pays := last.Live && isNear && last.Ahead > fewDeliveries
	if isFull {
		pays = last.Ahead > 0 && last.Ahead <= 2*n && !f.Sink.Gathers()
	}
	if pays {
		isQuick := last.Took > 0 && last.Took < minRound
		f.round = round{last: id, isQuick: isQuick, isFull: isFull, began: time.Now(), saved: make(chan struct{}), ended: make(chan struct{})}
	}
}

// LongestWait limits the time until the next call of SendAcknowledgements to what is left of a round.
func (f *Fetcher) LongestWait(otherwise time.Duration) time.Duration {
	if !f.round.isOn() {
		return otherwise
	}
	return min(otherwise, f.round.left(f.Sink.Progress(f.round.last)))
}

// endRound ends the round if it is over.
func (f *Fetcher) endRound() {
	if f.round.isOn() && f.LongestWait(maxRound) <= 0 {
		close(f.round.ended)
		f.round.last = ""
	}
}
