package dispatch

import (
	"math"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

// waitRule decides how long a plan waits for a target.
type waitRule struct {
	timedOut    bool // the plan has gone on without the target
	canTimeOut  bool // the plan may still go on without it
	undelivered bool // all routes have failed, and so has the mailbox here
	skipWhen    skipWhen
	rotates     bool  // the targets that have timed out are tried one after another
	untried     uint8 // this many other relays are left to try
}

// skipWhen says when a plan goes on without a target that fails.
type skipWhen uint8

const (
	skipAfterTimeout   skipWhen = iota // it waits for Options.RouteTimeout, because a step may fail
	skipAfterRestart                   // it waits for restartTime, because a standby follows
	skipAfterRemainder                 // it waits for what earlier targets have left of restartTime
	skipAtOnce                         // it does not wait, because the message has nowhere else to go
)

// restartTime is how long a target may take to restart.
const restartTime = 35 * time.Second

// waitRuleFor returns how long a job waits for the target that has the index i.
func (j job) waitRuleFor(i int) waitRule {
	plan, state := j.Plan, j.Plan.Targets[i].State
	p := waitRule{
		timedOut: state == timedOut || state == refused, canTimeOut: state == trying, undelivered: plan.isUndelivered(),
		untried: uint8(min(plan.countRelays(notTried), 255)),
	}
	switch standby := plan.standby(i) >= 0; {
	case plan.AllRoutesFailed:
		p.skipWhen = skipAtOnce
	case standby && plan.countRelays(replaced) > 0:
		p.skipWhen = skipAfterRemainder
	case standby:
		p.skipWhen = skipAfterRestart
	}
	return p
}

// waitFor returns how long the plan of an entry waits for a target, from the start of its queue's own delay.
func (s *Service) waitFor(e *entry, w *queueDelays) time.Duration {
	restart, received := min(s.RouteTimeout, scaled(restartTime, s.delays.unit)), time.UnixMicro(e.receivedMicros)
	remainder := func(began time.Time) time.Duration { return restart - min(max(w.own.since.Sub(began), 0), restart) }
	switch e.skipWhen {
	case skipAfterTimeout:
		return s.RouteTimeout
	case skipAfterRestart:
		if w.all.since.IsZero() {
			return restart
		}
		return remainder(times.Later(received, w.all.since)) // the queue's delay may have begun anew while the entry waited
	case skipAfterRemainder:
		return remainder(received)
	}
	return 0
}

// queueDelays are the delays that apply to a queue: its own, and the delay of all envelopes for its target.
type queueDelays struct{ own, all delay }

func (s *Service) delaysOf(key queueKey) queueDelays {
	return queueDelays{s.delays.get(key, math.MaxInt64), s.delays.get(key.allMailboxes(), math.MaxInt64)}
}

// until returns the end of the delays for an envelope of this size. The time is zero if no such envelope waits.
func (w queueDelays) until(size int64) time.Time {
	return times.Later(w.own.forSize(size).until, w.all.forSize(size).until)
}

// wouldHaveFailed reports whether the failures show that the target would not have taken an entry at a time.
func (w *queueDelays) wouldHaveFailed(at time.Time, e *entry) bool {
	switch {
	case w.own.lastFailure().Add(w.own.retryAfter).After(times.Later(at, w.own.lastFailure())): // it has asked not to be tried
		return true
	case times.Later(w.own.lastFailure(), w.all.lastFailure()).Before(at):
		return false
	case w.own.tried.has(e.id), w.own.hung: // a target that hangs costs too much time to try each
		return true
	case w.own.size > 0 && e.skipWhen == skipAfterTimeout: // it answers, so a few bad envelopes must not fail the steps of others
		return w.own.tried.overflowed()
	}
	return max(w.own.tried.count, w.all.tried.count) > 1
}

// timing says when something can be done for an envelope in a queue.
type timing struct {
	tryAt  time.Time // when the target can be tried; zero if no such envelope waits
	skipAt time.Time // when the envelope stops waiting for it; zero for never
}

// next returns the earlier of the two times.
func (t timing) next() time.Time {
	if t.skipAt.IsZero() {
		return t.tryAt
	}
	return times.Earlier(t.tryAt, t.skipAt)
}

// expiryMargin is the time that an envelope must have left to be sent.
const expiryMargin = time.Second

// timingOf returns the timing of an entry that expires at a time.
func (s *Service) timingOf(w *queueDelays, e *entry, expires time.Time) timing {
	t, own := timing{tryAt: w.until(e.size)}, w.own.forSize(e.size)
	if own.since.IsZero() {
		return t
	}
	if e.undelivered { // the tries get more frequent as its expiry comes nearer
		failed := times.Later(own.since, times.Later(own.lastFailure(), w.all.lastFailure()))
		t.tryAt = times.Earlier(t.tryAt, failed.Add(max(expires.Sub(failed)/2, s.delays.unit/2, own.retryAfter)))
	}
	if e.canTimeOut {
		// An envelope that expires soon keeps half of its time for its recipient to fetch it here, and shares the rest among
		// the targets that are left.
		t.skipAt = own.since.Add(expires.Sub(own.since) / 2 / (1 + time.Duration(e.untried)))
		if over := own.since.Add(s.waitFor(e, w)); w.wouldHaveFailed(over, e) {
			t.skipAt = times.Earlier(t.skipAt, over)
		} else {
			t.tryAt = times.Earlier(t.tryAt, over)
		}
	}
	if e.timedOut && t.tryAt.After(expires.Add(-expiryMargin)) { // it would expire unseen
		t.skipAt = own.since
	}
	return t
}

const (
	// A try that may hold up a plan takes at most half the time that its envelope has left, but at least minTryTimeout. If a
	// standby follows, it takes at most standbyTryTimeout, plus the time of a slow upload.
	minTryTimeout            = 5 * time.Second
	standbyTryTimeout        = 50 * time.Second
	slowUploadBytesPerSecond = 64 << 10
)

// tryTimeout returns how long a try may take if its envelope has this size and so much time left. The Sender may allow less.
func (p waitRule) tryTimeout(size int64, left time.Duration) time.Duration {
	limit := max(left/2, minTryTimeout)
	switch {
	case !p.canTimeOut:
		return math.MaxInt64
	case p.skipWhen == skipAfterTimeout:
		return limit
	}
	return min(limit, standbyTryTimeout+time.Duration(size/slowUploadBytesPerSecond)*time.Second)
}
