package plan

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const (
	// maxPause limits each pause, also one that a target asks for.
	maxPause = time.Hour
	// pauseParts says how long pauses grow beyond Config.Retry.Max: to this part of the time for which a delivery is retried.
	pauseParts = 12
	// manyFailures is how many deliveries must fail without an acceptance before their target fails for all. The queue then
	// makes one retry in each pause.
	manyFailures = 5
)

// pause is the wait of a job for its retry. It is the zero value before a first try. Target.NextTry and Target.RetryAfter
// store it, and here it is on the clock that does not jump.
type pause struct {
	stored time.Time     // the Target.NextTry that the rest follows
	ends   time.Duration // when the job may be retried
	asked  time.Duration // when its Retry-After ends
	passes time.Duration // from when it no longer waits for a pause of the whole queue
	since  time.Duration // from when the time counts that Target.Failing lacks
	// woken is when an acceptance last cut the pause short, and outlasted means that the target has accepted another delivery
	// since this one first failed.
	woken     time.Duration
	outlasted bool
}

func (j *job) isRetry() bool { return j.ends != 0 }

// failsForAll reports whether a queue makes only one retry in each pause. With Once, the runs are the pauses.
func (p *Plan) failsForAll(q *queue) bool { return len(q.failed) >= manyFailures && !p.Once }

// needsTurn reports whether a job waits for the pause of its whole queue. Tests and stray requests say nothing of their
// target, so they neither cause that pause nor use its turns.
func (p *Plan) needsTurn(j *job) bool { return j.isRetry() && p.failsForAll(j.q) && j.isEvent() }

// readyAt returns when the pauses let a job start.
func (p *Plan) readyAt(j *job) time.Duration {
	if !p.needsTurn(j) {
		return j.ends
	}
	turn := j.q.retryAt
	if slices.ContainsFunc(j.q.busy, p.needsTurn) {
		turn = Never
	}
	return max(j.ends, min(turn, j.passes))
}

func (p *Plan) isReady(j *job) bool { return p.readyAt(j) <= p.now.Awake }

// isEvent reports whether a delivery is neither a test nor a stray request.
func (j *job) isEvent() bool {
	t := j.target()
	return t != nil && j.d.entry.Trial == "" && !j.d.entry.IsStray(*t)
}

// isPatient reports whether a delivery is a real event for a URL.
func (p *Plan) isPatient(j *job) bool { return p.Inspector.Kind(j.q.to) != Script && j.isEvent() }

// tryFor returns for how long a job is retried.
func (p *Plan) tryFor(j *job) time.Duration {
	if p.isPatient(j) {
		return cmp.Or(p.TryURLsFor, p.TryFor)
	}
	return p.TryFor
}

// isUnavailable reports whether a status may mean that the program behind a proxy is down.
func (p *Plan) isUnavailable(j *job, status int) bool {
	return (status == 502 || status == 503) && p.isPatient(j)
}

// backoff returns the pause after a number of failures, for deliveries that are retried as long as j.
func (p *Plan) backoff(j *job, failures int) time.Duration {
	b := p.Retry
	b.Max = max(b.Max, min(p.tryFor(j)/pauseParts, maxPause))
	return b.After(failures, p.Random)
}

// failingTime returns how much of the time between two failed tries of a job counts. An outage does not: neither the time
// until the target could be reached again, nor that around a 502 or 503 unless the target has accepted another delivery.
func (p *Plan) failingTime(j *job, statusBefore int) time.Duration {
	t := j.target()
	elapsed := p.now.Awake - max(j.since, j.q.reachedAt)
	switch {
	case j.since == 0 || t.Tries == 1 || j.q.failedProbes > 0:
		return 0
	case !p.isUnavailable(j, statusBefore) && !p.isUnavailable(j, t.Status):
		return elapsed
	case j.q.failed[j]:
		return 0
	}
	return min(elapsed, j.ends-j.since, maxPause) // beyond its own pause, the job has waited because the target failed for all
}

// postpone plans the retry of a job that has failed, or sets it aside if its target has failed for too long.
func (p *Plan) postpone(j *job, statusBefore int, asked time.Duration) {
	t, q, now := j.target(), j.q, p.now.Awake
	limit := p.tryFor(j)
	t.Failing += p.failingTime(j, statusBefore)
	isOver := t.Failing >= limit && (p.Only == nil || t.Tries == 1)
	if isOver && !slices.Contains(p.leaving, j) { // a changed target gets its own time
		p.withhold(j.d, t, journal.SetAside, t.Error)
		return
	}
	if !p.failsForAll(q) {
		q.pauses = 0
	}
	p.noteFailure(j)
	beginsToFailForAll := p.failsForAll(q) && q.pauses == 0
	if beginsToFailForAll || p.needsTurn(j) {
		q.pauses++
		q.retryAt = now + p.backoff(j, q.pauses)
	}
	t.RetryAfter = max(min(asked, limit, maxPause), 0)
	j.since, j.asked, j.passes = now, now+t.RetryAfter, p.lastTry(j)
	p.setPause(j, max(min(now+p.backoff(j, t.Tries), j.passes), j.asked))
	if p.Once {
		j.ends = Never
	}
}

// lastTry returns when the time of a job is over if nothing else happens.
func (p *Plan) lastTry(j *job) time.Duration {
	t := j.target()
	if p.isUnavailable(j, t.Status) {
		return Never
	}
	return p.now.Awake + min(max(p.tryFor(j)-t.Failing, 0), Never-p.now.Awake)
}

// setPause stores when the pause of a job ends.
func (p *Plan) setPause(j *job, ends time.Duration) {
	j.ends = min(ends, p.tooOldAt(j))
	j.stored = p.now.Wall.Add(j.ends - p.now.Awake)
	j.target().NextTry = j.stored
	if j.q.to == "" {
		j.target().Default = p.Default
	}
	p.save(j.d)
}

// tooOldAt returns when a job exceeds the MaxAge of its hook. No pause lasts longer, because the job may hold up others.
func (p *Plan) tooOldAt(j *job) time.Duration {
	end := p.expiry(&j.d.entry, j.target())
	if end.IsZero() {
		return Never
	}
	return p.now.Awake + max(end.Sub(p.now.Wall), 0) + time.Millisecond
}

// readPause makes a job follow its stored pause, which an earlier run may have set, or a replay may have ended. With Once,
// only Retry-After holds from one run to the next.
func (p *Plan) readPause(j *job) {
	t, now := j.target(), p.now.Awake
	if t.Default != p.Default && t.Default != 0 && p.Default != 0 {
		t.NextTry, t.RetryAfter, t.Failing, t.Default = time.Time{}, 0, 0, 0
	}
	switch {
	case t.NextTry.IsZero():
		j.pause = pause{}
		delete(j.q.failed, j)
		return
	case !t.NextTry.Equal(j.stored):
		j.pause = pause{stored: t.NextTry, since: now, passes: p.lastTry(j)}
		j.ends, j.asked = now+p.left(t, t.NextTry), now+p.left(t, t.LastTry.Add(t.RetryAfter))
		if p.Once {
			j.ends = now
		}
		if p.Once && j.asked > now {
			j.ends = Never
		}
		p.noteFailure(j)
	}
	if tooOld := p.tooOldAt(j); !p.Once {
		j.ends, j.passes = min(j.ends, tooOld), min(j.passes, tooOld)
	}
}

// left returns what remains of a stored pause. If that is more than any pause, the clock has gone back, and the pause is over.
func (p *Plan) left(t *journal.Target, end time.Time) time.Duration {
	left := end.Sub(p.now.Wall)
	if left > maxPause {
		return 0
	}
	return max(min(left, end.Sub(t.LastTry)), 0)
}

func (p *Plan) noteFailure(j *job) {
	if !j.isEvent() {
		return
	}
	if j.q.failed == nil {
		j.q.failed = map[*job]bool{}
		p.failing = append(p.failing, j.q)
	}
	j.q.failed[j] = true
}

// endPause lets a job start as soon as its Retry-After allows, also if its target could not be reached.
func (p *Plan) endPause(j *job) {
	if p.Once {
		return
	}
	if j.queued && j.isRetry() {
		j.leaveQueue()
		j.passes = p.now.Awake
		p.setPause(j, min(j.ends, max(j.asked, p.now.Awake)))
		p.enqueue(j.d)
	}
	p.probeNow(j.q)
}

// noteAcceptance wakes the deliveries that have failed at the target of a queue, whatever their hook. The default target,
// and one that names the hook, may be another program for each hook.
func (p *Plan) noteAcceptance(q *queue) {
	isShared := q.to != "" && !strings.Contains(q.to, "{hook}")
	p.failing = slices.DeleteFunc(p.failing, func(other *queue) bool {
		if other != q && (!isShared || other.to != q.to) {
			return false
		}
		for _, j := range other.ready {
			if other.failed[j] && !p.Once {
				p.wakeJob(j)
			}
		}
		other.failed = nil
		slices.SortFunc(other.ready, compareJobs)
		p.schedule(other)
		return true
	})
}

// wakeJob shortens the pause of a job to the first one, unless the target has asked for more. It does so at most once in
// maxPause, or each acceptance would lead to a retry of each request that the target cannot handle.
func (p *Plan) wakeJob(j *job) {
	now := p.now.Awake
	ends := max(j.since+p.Retry.Min, j.asked, now)
	switch {
	case j.ends <= now:
		j.ends = now // they run in the order in which they came
	case ends < j.ends && (j.woken == 0 || now-j.woken >= maxPause):
		j.woken = now
		p.setPause(j, ends)
	}
	if !j.outlasted && p.isUnavailable(j, j.target().Status) { // the time until now was an outage
		j.since = now
	}
	j.outlasted = true
}
