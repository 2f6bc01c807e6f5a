package plan

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// For a hook with a MaxAge, skipping an event is safer than running it late. If the clocks disagree, pull uses the highest
// estimate of the event's age.

// age returns how old a delivery is now.
func (p *Plan) age(e *journal.Entry) time.Duration {
	if e.Fetched.IsZero() { // the hook had no MaxAge when the delivery was fetched
		return p.now.Wall.Sub(e.Received).Abs()
	}
	return p.now.Wall.Sub(e.Fetched.Add(-e.Age))
}

// maxClockStep is how far a time server may set the clock back before ages are in doubt.
const maxClockStep = 2 * time.Second

// whyTooOld returns why a delivery is too old for its hook, or "".
func (p *Plan) whyTooOld(e *journal.Entry) string {
	limit, text := p.rules[e.HookHash].MaxAge, p.rules[e.HookHash].MaxAgeText
	switch {
	case limit == 0:
		return ""
	case e.Fetched.Sub(p.now.Wall) > maxClockStep:
		return "its age is unknown, because the clock has gone back; the hook has max-age=" + text
	case p.age(e) > limit:
		return fmt.Sprintf("it was %v old; the hook has max-age=%s", (p.age(e) + time.Second - 1).Truncate(time.Second), text)
	}
	return ""
}

// expiry returns when a delivery gets too old for a target, or the zero time.
func (p *Plan) expiry(e *journal.Entry, t *journal.Target) time.Time {
	limit := p.rules[e.HookHash].MaxAge
	if limit == 0 || t.Chosen {
		return time.Time{}
	}
	return p.now.Wall.Round(0).Add(limit - p.age(e))
}

// probePause returns the backoff before the next probe of an unreachable program. It is capped so that a delivery gets
// several probes within the hook's MaxAge.
func (p *Plan) probePause(q *queue) time.Duration {
	pause := p.Probe.After(q.failedProbes, p.Random)
	if limit := p.rules[q.hookHash].MaxAge; limit > 0 {
		return min(pause, max(limit, time.Second)/4)
	}
	return pause
}

// expire stops retrying a delivery that exceeds its hook's MaxAge. The delivery is set aside where the program had failed
// or was unreachable, and skipped elsewhere.
func (p *Plan) expire(d *pending) {
	reason := p.whyTooOld(&d.entry)
	if reason == "" {
		return
	}
	for t := range d.waiting() {
		switch cause := failureOf(*t); {
		case t.Chosen:
		case cause == "" && p.skip(d, t, reason):
			p.notify(Warn, d, "delivery skipped: "+reason)
		case cause != "" && p.withhold(d, t, journal.SetAside, reason+beforeThat+cause):
			p.notify(Error, d, "delivery set aside: "+reason)
		}
		if q := p.queueOf(d, t.To); q.failedProbes > 0 && len(q.ready) == 0 { // with an empty queue, no probe would ever clear the problem
			p.setProblem(q, "")
		}
	}
}

// failureOf returns how the program has failed for a delivery that waits, or "".
func failureOf(t journal.Target) string {
	if t.Tries > 0 || t.Error != "" {
		return cmp.Or(t.Error, fmt.Sprint("status ", t.Status))
	}
	_, cause, _ := strings.Cut(t.Failure, beforeThat) // strip the prefix from an earlier expiry
	return cmp.Or(cause, t.Failure)
}

// noteOutage copies the error of an unreachable program to a waiting delivery, so that expire counts it as failed. During
// an outage, only the first delivery of a queue gets an error from its own try.
func (p *Plan) noteOutage(q *queue, d *pending) {
	if !p.isDown(q) || p.rules[q.hookHash].MaxAge == 0 {
		return
	}
	if t := d.target(q.to); t != nil && t.Tries == 0 && t.Error == "" && !t.Chosen {
		t.Error = q.outage.Shown()
		p.save(d)
	}
}
