package pull

import (
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookage"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/fetch"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const (
	ageSlack     = time.Hour       // how much older than the journal's MaxAge a delivery may be
	maxClockSkew = 5 * time.Minute // two clocks agree if they differ by at most this
)

// date is when a delivery has arrived at the relay.
type date struct {
	time.Time
	signed bool // its hook checks a time that the sender has signed
}

// dateOf returns when a delivery reached the relay. It uses the relay's claim, unless the signed timestamp shows that the
// relay's clock was wrong. The time spent waiting at the relay must confirm that timestamp, since the request could
// otherwise be a replay attack. A compromised relay gains nothing, because it could claim the signed time anyway.
func (in *intake) dateOf(s *fetch.Delivery, hook Hook, r webhook.Request) date {
	claimed := s.Received()
	sender, err := signature.Of(hook.Verify)
	if err != nil {
		return date{Time: claimed}
	}
	signed, ok := sender.Time(r)
	waited, known := s.Waited()
	if !ok || !known || signed.Sub(claimed).Abs() <= signature.Tolerance {
		return date{claimed, ok}
	}
	for _, now := range []time.Time{in.now(), in.relay.time()} {
		arrived := now.Add(-waited)
		mayBeEarlier := s.Restarted && signed.After(claimed) && signed.Before(arrived)
		if signed.Sub(arrived).Abs() <= signature.Tolerance || mayBeEarlier {
			return date{signed, true}
		}
	}
	return date{claimed, true}
}

// receiptOf returns the date of a delivery in the journal.
func receiptOf(e journal.Entry) time.Time {
	if e.Signed.IsZero() {
		return e.Received
	}
	return e.Signed
}

// checkTime reports whether a delivery must stay at the relay because of its date, and why. A future date is accepted,
// because the ledger remembers the delivery until after that date.
func (in *intake) checkTime(s *fetch.Delivery, d date) (r refusal, refused bool) {
	age := in.now().Sub(d.Time)
	maxAge := in.journal.MaxAge() + ageSlack
	forgotten := in.forgotten
	if d.signed && age > hookage.Default {
		// A relay could replay a request with a later receipt time that still fits the signature, so add a margin. Younger
		// deliveries need none: they are still in the ledger, unless both clocks have jumped.
		forgotten = forgotten.Add(2 * signature.Tolerance)
	}
	// Trust the waiting time that the relay reports only if the ledger goes back far enough to detect a replay.
	waited, known := s.Waited()
	isYoung := age <= maxAge
	if !isYoung && known {
		isYoung = waited <= maxAge && d.After(in.journal.Since())
	}
	switch {
	case !isYoung && in.isYoungAtRelay(d.Time, maxAge):
		return refusal{reason: wrongClock, off: age - maxAge}, true
	case !d.After(forgotten) && in.isYoungAtRelay(d.Time, hookage.Default):
		return refusal{reason: wrongClock, off: forgotten.Sub(d.Time)}, true
	case !d.After(forgotten):
		return refusal{reason: olderThanLedger, off: forgotten.Sub(d.Time)}, true
	case !isYoung:
		return refusal{reason: tooOld, off: age - maxAge}, true
	}
	return r, false
}

// isYoungAtRelay reports whether the relay's clock is behind this computer's, and the delivery is no older than age by the
// relay's clock. One of the clocks is wrong then: a board without a battery starts in 1970.
func (in *intake) isYoungAtRelay(received time.Time, age time.Duration) bool {
	there := in.relay.time()
	ageThere := there.Sub(received)
	return in.now().Sub(there) > maxClockSkew && -maxClockSkew <= ageThere && ageThere <= age
}

// fitsAhead returns an error if a delivery from the far future may not enter the ledger. It stays there for long, so a
// hacked relay must not be able to fill the ledger with such deliveries.
func (in *intake) fitsAhead(received time.Time) error {
	if received.Sub(in.now()) <= journal.Keep {
		return nil
	}
	if u := in.journal.Usage(); u.LedgerBytes > u.LedgerMax/2 {
		return journal.ErrLedgerFull
	}
	return nil
}

// readings holds the last two samples of the local clock, taken an hour apart or in consecutive runs. They start at zero.
type readings struct{ earlier, last time.Time }

func (r *readings) add(now time.Time) {
	r.earlier = r.last
	r.last = now.Round(0) // Round drops the monotonic clock, which would hide a jump
}

// earliestNow returns the earliest of the local time, the relay's time, and the previous sample of the local clock.
// Journal expiry uses it, so that a clock that jumps ahead removes nothing, even if the relay shares that clock.
func (in *intake) earliestNow() time.Time {
	times := []time.Time{in.now(), in.relay.time()}
	if earlier := in.readings.earlier; !earlier.IsZero() {
		times = append(times, earlier)
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// latestNow returns the later of the time here and the time at the relay. The log counts a delivery's age from it, so
// that the correction of a clock that was behind removes nothing.
func (in *intake) latestNow() time.Time {
	return times.Later(in.now(), in.relay.time())
}

const (
	maxRefused      = 2000            // how many refused deliveries are tracked
	refusalLifetime = 3 * time.Minute // a relay redelivers within this time, so an older refusal is stale
)

// reason says why a delivery stays at the relay, in the words of the log.
type reason string

const (
	wrongClock      reason = "delivery refused for its time; it stays at the relay until the clocks agree"
	tooOld          reason = "delivery refused for its age; it stays at the relay until HOLDMAIL_PULL_MAX_AGE is raised"
	olderThanLedger reason = "delivery refused as a possible replay: the ledger has forgotten its time; it stays at the relay, see holdmail doctor home"
)

// refusal is the last refusal of a delivery for its time.
type refusal struct {
	reason reason
	off    time.Duration // how far the time is outside the allowed range
	at     time.Time
}

// refusals has the deliveries that stay at the relay because of their time, by id.
type refusals map[string]refusal

// count removes the deliveries that the relay no longer has, and counts the others in s.
func (all refusals) count(s *Status, now time.Time) {
	counts, shown := map[reason]int{}, refusal{}
	for id, r := range all {
		if now.Sub(r.at).Abs() > refusalLifetime {
			delete(all, id)
			continue
		}
		counts[r.reason]++
		if shown.reason != wrongClock {
			shown = r
		}
	}
	s.RefusedForTime, s.TooOld, s.Forgotten, s.TimeOff = len(all), counts[tooOld], counts[olderThanLedger], ""
	if len(all) > 0 {
		s.TimeOff = shown.off.Round(time.Second).String()
	}
}

// has reports whether a delivery stays at the relay for a reason.
func (all refusals) has(why reason) bool {
	for _, r := range all {
		if r.reason == why {
			return true
		}
	}
	return false
}

// refuse leaves a delivery at the relay because of its time. It logs the first for each reason.
func (in *intake) refuse(id string, r refusal) {
	if _, counted := in.refused[id]; !counted && len(in.refused) >= maxRefused {
		return
	}
	if !in.refused.has(r.reason) {
		in.log.Warn(string(r.reason), "id", id, "off", r.off.Round(time.Second).String())
	}
	r.at = in.now()
	in.refused[id] = r
}

// maxLostInReboot is how far a clock without a battery goes back in a power cut. Such a machine saves its time each hour.
const maxLostInReboot = 2 * time.Hour

// noteAge records how old a new delivery is. If the clocks disagree, it uses the highest estimate.
func (in *intake) noteAge(e *journal.Entry, s *fetch.Delivery) {
	now := in.now().Round(0) // Round drops the monotonic clock, which stands still while the computer sleeps
	age := now.Add(s.Ahead).Sub(e.Received)
	waited, known := s.Waited()
	if !known || s.Restarted {
		age = max(age, now.Sub(e.Received)).Abs() // it is negative if a clock has gone back
	}
	if s.Restarted && waited > age+maxLostInReboot {
		waited = 0 // implausible: the relay derives the wait from its TTL, which must have been raised
	}
	e.Age, e.Fetched = max(age, waited), now
}
