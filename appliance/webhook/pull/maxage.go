package pull

import (
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A hook with a MaxAge prefers a missed event to a late one. So where the clocks differ, the greatest age counts.

// noteAge records how old a new delivery is.
func (p *Pull) noteAge(e *journal.Entry, s *sealed) {
	now := p.Now().Round(0) // Round drops the monotonic clock, which stands still while the computer sleeps
	// The answer may have waited for this computer to wake, so the relay's clock is also reckoned from the answer before.
	age := max(p.Relay.time().Sub(e.Received), now.Add(p.polls.relayAhead).Sub(e.Received))
	waited, known := s.waited()
	if !known || s.Restarted {
		age = max(age, now.Sub(e.Received)).Abs() // it is negative if a clock has gone back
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
		return fmt.Sprintf("it was %v old; the hook has max-age=%s", p.age(e).Round(time.Second), durationText(limit))
	}
	return ""
}

// expire ends the tries of a delivery that is too old. That counts as a failure where its program is the cause.
func (p *Pull) expire(d *pending) {
	reason := p.whyTooOld(&d.entry)
	for i := range d.entry.Targets {
		t := &d.entry.Targets[i]
		if reason == "" || t.State != journal.Waiting || t.Chosen || d.attempt(t.To).running {
			continue
		}
		if t.Tries > 0 || t.Error != "" {
			t.State, t.Error, t.NextTry = journal.SetAside, withheldText(reason, *t), time.Time{}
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
