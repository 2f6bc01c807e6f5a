package pull

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// For a hook with a MaxAge, skipping an event is safer than running it late. If the clocks disagree, pull uses the highest
// estimate of the event's age.

// compareClocks estimates from a response's Date header how far the relay's clock is ahead. The computer may have slept
// during the call, so a higher earlier estimate is kept until a response contradicts it.
func (p *Pull) compareClocks(asked time.Time) {
	date := p.Relay.time()
	least, most := date.Sub(p.Now()), date.Add(time.Second).Sub(asked)
	if p.polls.relayAhead < least || p.polls.relayAhead > most {
		p.polls.relayAhead = least
	}
}

// maxLostInReboot is how far a clock without a battery goes back in a power cut. Such a machine saves its time each hour.
const maxLostInReboot = 2 * time.Hour

// noteAge records how old a new delivery is.
func (p *Pull) noteAge(e *journal.Entry, s *sealed) {
	now := p.Now().Round(0) // Round drops the monotonic clock, which stands still while the computer sleeps
	age := now.Add(p.polls.relayAhead).Sub(e.Received)
	waited, known := s.waited()
	if !known || s.Restarted {
		age = max(age, now.Sub(e.Received)).Abs() // it is negative if a clock has gone back
	}
	if s.Restarted && waited > age+maxLostInReboot {
		waited = 0 // implausible: the relay derives the wait from its TTL, which must have been raised
	}
	e.Age, e.Fetched = max(age, waited), now
}

// age returns how old a delivery is now.
func (p *Pull) age(e *journal.Entry) time.Duration {
	if e.Fetched.IsZero() { // the hook had no MaxAge when the delivery was fetched
		return p.Now().Sub(e.Received).Abs()
	}
	return p.Now().Sub(e.Fetched.Add(-e.Age))
}

// maxClockStep is how far a time server may set the clock back before ages are in doubt.
const maxClockStep = 2 * time.Second

// whyTooOld returns why a delivery is too old for its hook, or "".
func (p *Pull) whyTooOld(e *journal.Entry) string {
	limit := p.hooks.served[e.HookHash].MaxAge
	switch {
	case limit == 0:
		return ""
	case e.Fetched.Sub(p.Now()) > maxClockStep:
		return "its age is unknown, because the clock has gone back; the hook has max-age=" + durationText(limit)
	case p.age(e) > limit:
		return fmt.Sprintf("it was %v old; the hook has max-age=%s", (p.age(e) + time.Second - 1).Truncate(time.Second), durationText(limit))
	}
	return ""
}

// expiry returns when a delivery gets too old for a target, or the zero time.
func (p *Pull) expiry(e *journal.Entry, t *journal.Target) time.Time {
	limit := p.hooks.served[e.HookHash].MaxAge
	if limit == 0 || t.Chosen {
		return time.Time{}
	}
	return p.Now().Round(0).Add(limit - p.age(e))
}

// probePause returns the backoff before the next probe of an unreachable program. It is capped so that a delivery gets
// several probes within the hook's MaxAge.
func (p *Pull) probePause(q *targetQueue) time.Duration {
	pause := q.probe.next()
	if limit := p.hooks.served[q.hookHash].MaxAge; limit > 0 {
		return min(pause, max(limit, time.Second)/4)
	}
	return pause
}

// expire stops retrying a delivery that exceeds its hook's MaxAge. The delivery is set aside where the program had failed
// or was unreachable, and skipped elsewhere.
func (p *Pull) expire(d *pending) {
	reason := p.whyTooOld(&d.entry)
	for i := range d.entry.Targets {
		t := &d.entry.Targets[i]
		if reason == "" || t.State != journal.Waiting || t.Chosen || d.progress(t.To).running {
			continue
		}
		if cause := failureOf(*t); cause != "" {
			t.State, t.Error, t.NextTry = journal.SetAside, reason+beforeThat+cause, time.Time{}
			p.Log.Error("delivery set aside: "+reason, "id", d.entry.ID, "hook", d.entry.Hook)
		} else {
			skipTarget(t, reason)
			p.Log.Warn("delivery skipped: "+reason, "id", d.entry.ID, "hook", d.entry.Hook)
		}
		p.saveWithheld(d)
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
func (p *Pull) noteOutage(q *targetQueue, d *pending) {
	if !q.down || p.hooks.served[q.hookHash].MaxAge == 0 {
		return
	}
	if t := d.target(q.to); t != nil && t.Tries == 0 && t.Error == "" && !t.Chosen {
		t.Error = q.outage.shown
		p.save(d, func() {})
	}
}
