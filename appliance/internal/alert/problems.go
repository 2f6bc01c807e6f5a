package alert

import (
	"slices"
	"time"
)

const (
	confirmations = 2 // checks in a row that must find a problem, or its end
	maxProblems   = 200
	day           = 24 * time.Hour
	week          = 7 * day
)

// record is the history of one problem. The state file has its exported fields.
type record struct {
	Key     string    `json:"key"`
	Title   string    `json:"title"`            // start of the text that was posted last
	Probed  bool      `json:"probed,omitempty"` // Options.Probe finds it
	Shared  bool      `json:"shared,omitempty"`
	Told    time.Time `json:"told,omitzero"`     // of the last post; zero before the first, and after the end
	Gone    time.Time `json:"gone,omitzero"`     // since when the checks do not find it
	Ended   time.Time `json:"ended,omitzero"`    // when its end was posted, unless it has been posted again
	Returns int       `json:"returns,omitempty"` // how often it has come back within a day of its end
	Behind  time.Time `json:"behind,omitzero"`   // since when the clock shows a time before Told

	problem Problem // as it was found last
	found   int     // checks in a row that have found it
	missed  int     // checks in a row that have not
	owed    bool    // it is confirmed, and its first post is outstanding
	turn    string  // the event for which this relay has taken the turn
}

// event is a reason to post about a problem. Posts list the events in this order.
type event int

const (
	nothing event = iota
	began
	lasts
	ended
	passed // it has ended before it could be posted
)

// note records the result of Options.Check or, if probed is true, of Options.Probe.
func (s *state) note(found []Problem, probed, complete bool, now time.Time) {
	for _, p := range found {
		known := slices.ContainsFunc(s.Records, func(r *record) bool { return r.Key == p.Key })
		if !known && !p.Unsure && len(s.Records) < maxProblems {
			s.Records = append(s.Records, &record{Key: p.Key, Probed: probed})
		}
	}
	for _, r := range s.Records {
		i := slices.IndexFunc(found, func(p Problem) bool { return p.Key == r.Key })
		switch {
		case r.Probed != probed:
		case i < 0 && !complete:
			r.found = 0
		case i < 0:
			r.miss(now)
		case found[i].Unsure:
			r.found, r.missed, r.Gone = 0, 0, time.Time{}
		default:
			r.problem, r.Shared = found[i], found[i].Shared
			r.found, r.missed, r.Gone = r.found+1, 0, time.Time{}
		}
		r.watchClock(now)
	}
	s.Records = slices.DeleteFunc(s.Records, func(r *record) bool {
		return !r.open() && r.found == 0 && !within(now, r.Ended, day)
	})
}

func (r *record) miss(now time.Time) {
	r.found, r.missed = 0, r.missed+1
	if r.open() && (r.Gone.IsZero() || r.Gone.After(now)) {
		r.Gone = now
	}
}

// watchClock notes since when the last post seems to be in the future. Told stays, because a board without a battery
// starts with an old time, and corrects it soon.
func (r *record) watchClock(now time.Time) {
	switch {
	case !r.Told.After(now):
		r.Behind = time.Time{}
	case r.Behind.IsZero() || r.Behind.After(now):
		r.Behind = now
	}
}

// open reports whether the end of the problem has yet to be posted.
func (r *record) open() bool { return r.owed || !r.Told.IsZero() }

// due returns what must be posted about the problem, if so many checks in a row confirm a change.
func (r *record) due(now time.Time, checks int) event {
	switch {
	case r.Told.IsZero() && r.found >= checks:
		return began
	case r.owed && r.missed >= checks:
		return passed
	case r.Told.IsZero():
	case r.missed >= checks && now.Sub(r.Gone) >= r.quiet():
		return ended
	case r.found > 0 && (now.Sub(r.Told) >= week || !r.Behind.IsZero() && now.Sub(r.Behind) >= week):
		return lasts
	}
	return nothing
}

// quiet returns how long the problem must be gone before its end is posted. A problem that comes and goes thus counts
// as one that lasts.
func (r *record) quiet() time.Duration {
	return [...]time.Duration{0, time.Hour, day}[min(max(r.Returns, 0), 2)]
}

// posted records that an event was posted.
func (r *record) posted(e event, now time.Time) {
	if !r.Ended.IsZero() {
		r.Returns++
	}
	r.owed, r.turn = false, ""
	r.Told, r.Gone, r.Ended, r.Behind = time.Time{}, time.Time{}, time.Time{}, time.Time{}
	if e == ended || e == passed {
		r.Ended = now
		return
	}
	r.Told, r.Title = now, shorten(r.problem.Text, maxTitle)
}

// unconfirmed reports whether the last check has found a change that the next one must confirm.
func (s *state) unconfirmed() bool {
	return slices.ContainsFunc(s.Records, func(r *record) bool {
		return r.Told.IsZero() && r.found == 1 || r.open() && r.missed == 1
	})
}

// hasProbed reports whether Options.Probe has found a problem whose end has not been posted.
func (s *state) hasProbed() bool {
	return slices.ContainsFunc(s.Records, func(r *record) bool { return r.Probed && (r.found > 0 || r.open()) })
}
