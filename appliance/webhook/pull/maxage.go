package pull

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A hook with a MaxAge prefers a missed event to a late one. Where the clocks differ, the greatest age counts.

// compareClocks learns from the date of an answer how far the relay's clock is ahead. The answer may have waited for this
// computer to wake, so a greater figure stays until an answer rules it out.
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
		waited = 0 // the relay derives it from its TTL, which was raised
	}
	e.Age, e.Fetched = max(age, waited), now
}

// age returns how old a delivery is now.
func (p *Pull) age(e *journal.Entry) time.Duration {
	if e.Fetched.IsZero() { // its hook has got the limit since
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

// probePause returns how long a queue leaves a program alone that cannot be reached. Each delivery gets some probes before
// it is too old.
func (p *Pull) probePause(q *targetQueue) time.Duration {
	pause := q.probe.next()
	if limit := p.hooks.served[q.hookHash].MaxAge; limit > 0 {
		return min(pause, max(limit, time.Second)/4)
	}
	return pause
}

// expire ends the tries of a delivery that is too old. That counts as a failure where its program is the cause.
func (p *Pull) expire(d *pending) {
	reason := p.whyTooOld(&d.entry)
	for i := range d.entry.Targets {
		t := &d.entry.Targets[i]
		if reason == "" || t.State != journal.Waiting || t.Chosen || d.attempt(t.To).running {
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
		if q := p.queueOf(d, t.To); q.failedProbes > 0 && len(q.ready) == 0 { // no probe will show that the program is back
			p.setProblem(q, "")
		}
	}
}

// failureOf returns how the program has failed for a delivery that waits, or "".
func failureOf(t journal.Target) string {
	if t.Tries > 0 || t.Error != "" {
		return cmp.Or(t.Error, fmt.Sprint("status ", t.Status))
	}
	_, cause, _ := strings.Cut(t.Failure, beforeThat) // it may have expired before
	return cmp.Or(cause, t.Failure)
}

// noteOutage records that a delivery which can expire waits for a program that cannot be reached. Only the first of a
// queue is tried meanwhile.
func (p *Pull) noteOutage(q *targetQueue, d *pending) {
	if !q.down || p.hooks.served[q.hookHash].MaxAge == 0 {
		return
	}
	if t := d.target(q.to); t != nil && t.Tries == 0 && t.Error == "" && !t.Chosen {
		t.Error = q.outage.shown
		p.save(d, func() {})
	}
}
