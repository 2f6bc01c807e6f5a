package alert

import (
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
)

const (
	confirmations = 2 // checks in a row that must find a problem, or its end
	maxProblems   = 200
	// pause is the shortest time between two posts of a problem's end, or of its count. A problem that comes and goes thus
	// counts as one that lasts.
	pause = 6 * time.Hour
	week  = 7 * 24 * time.Hour
)

// record is what the URL knows of one problem. The state file has its exported fields, with hashes for what may be private.
type record struct {
	Key     string           `json:"key"`
	Kind    problemkind.Kind `json:"kind,omitempty"` // "" if release 4 wrote the record, and it is not known yet
	Subject string           `json:"subject,omitempty"`
	Parts   []string         `json:"parts,omitempty"`

	Title  string    `json:"title"`           // start of the text that was posted last
	Told   time.Time `json:"told,omitzero"`   // of that post; zero before the first, and after the end
	Count  int64     `json:"count,omitempty"` // of the events that the URL knows of
	Last   time.Time `json:"last,omitzero"`   // of those events
	Ended  time.Time `json:"ended,omitzero"`  // when an end was last posted
	Behind time.Time `json:"behind,omitzero"` // since when the clock shows a time before Told

	problem Problem // as it was found last
	found   int     // checks in a row that have found it
	missed  int     // checks in a row that have found it absent
	owed    bool    // it is confirmed, and its first post is outstanding
	turn    string  // the news for which this relay has taken the turn
}

// news is a reason to post about a problem. Posts list the news in this order.
type news int

const (
	nothing news = iota
	began        // or its count has risen
	lasts
	ended
	passed // it has ended before it could be posted
)

// note records the result of a check.
func (s *state) note(result Result, now time.Time) {
	present := map[string]Problem{}
	for _, p := range result.Problems {
		key := problemkind.Hash(p.Key)
		present[key] = p
		known := slices.ContainsFunc(s.Records, func(r *record) bool { return r.Key == key })
		if !known && !p.Unsure && len(s.Records) < maxProblems {
			s.Records = append(s.Records, &record{Key: key})
		}
	}
	untested := hashes(result.Untested)
	for _, r := range s.Records {
		switch p, isPresent := present[r.Key]; {
		case isPresent && !p.Unsure:
			r.see(p, untested)
		case isPresent, result.Partial, r.isUntested(untested, result.Unread):
			r.found, r.missed = 0, 0
		default:
			r.found = 0
			r.missed++
		}
		r.watchClock(now)
	}
	dismissed := hashes(result.Dismissed)
	s.Records = slices.DeleteFunc(s.Records, func(r *record) bool {
		over := !r.canEnd() && r.missed > 0
		idle := !r.open() && r.found == 0 && !within(now, r.Ended, pause)
		return over || idle || slices.Contains(dismissed, r.Key)
	})
}

func hashes(texts []string) (all []string) {
	for _, text := range texts {
		all = append(all, problemkind.Hash(text))
	}
	return all
}

// see notes that the problem is present. untested has the hashes of the parts that may still fail.
func (r *record) see(p Problem, untested []string) {
	// Release 4 recorded no counts, but told of all events up to its post.
	toldOfAll := r.Count == 0 && r.Last.IsZero() && !r.Told.IsZero() && !p.Last.After(r.Told)
	fewer := p.Count < r.Count && !p.Last.After(r.Last)
	if toldOfAll || fewer {
		r.Count, r.Last = p.Count, p.Last
	}
	r.problem = p
	r.Kind = problemkind.Kind(p.Kind)
	r.Parts = slices.DeleteFunc(r.Parts, func(part string) bool { return !slices.Contains(untested, part) })
	r.Parts = append(r.Parts, hashes(p.Parts)...)
	slices.Sort(r.Parts)
	if p.Subject != "" {
		r.Subject = problemkind.Hash(p.Subject)
	}
	r.found++
	r.missed = 0
}

// isUntested reports whether a check that has not found the problem could not have found it. keys are hashes.
func (r *record) isUntested(keys []string, unread []problemkind.Source) bool {
	isNamed := func(key string) bool { return key == r.Key || slices.Contains(r.Parts, key) }
	return slices.ContainsFunc(keys, isNamed) || slices.Contains(unread, r.Kind.Row().Source) || r.Kind == "" && len(unread) > 0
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

// canEnd reports whether the problem is a condition. A kind without a row, such as one that a later release has recorded,
// has no check that could find it absent, and is forgotten like an event.
func (r *record) canEnd() bool { return r.Kind == "" || r.Kind.Row().Alert == problemkind.Condition }

// open reports whether the end of the problem has yet to be posted.
func (r *record) open() bool { return r.owed || !r.Told.IsZero() }

// hasRisen reports whether there are events of which the URL does not know. A count that has fallen, and has a later event,
// has begun anew. An event without a count has only its time.
func (r *record) hasRisen() bool {
	p := r.problem
	if p.Count == 0 {
		return !r.canEnd() && p.Last.After(r.Last)
	}
	// The count of failed deliveries stays if one is settled and another fails.
	return p.Count != r.Count || (r.Kind == problemkind.HookFailed && p.Last.After(r.Last))
}

// isNew reports whether the problem is present, and the URL does not know all of it.
func (r *record) isNew() bool { return r.found > 0 && (r.Told.IsZero() || r.hasRisen()) }

// replaces reports whether the problem of other has ended only because that of r has begun.
func (r *record) replaces(other *record) bool {
	sameSubject := r.Subject == other.Subject || r.Subject == "" || other.Subject == ""
	return other.missed > 0 && sameSubject && slices.Contains(r.Kind.Row().Replaces, other.Kind)
}

// due returns what must be posted about the problem, if so many checks in a row confirm a change.
func (r *record) due(now time.Time, checks int) news {
	switch {
	case r.Told.IsZero() && r.found >= checks:
		return began
	case r.owed && r.missed >= checks:
		return passed
	case r.Told.IsZero():
	case r.missed >= checks && !within(now, r.Ended, pause):
		return ended
	case r.found == 0:
	case r.hasRisen() && !within(now, r.Told, pause):
		return began
	case !r.canEnd():
	case now.Sub(r.Told) >= week, !r.Behind.IsZero() && now.Sub(r.Behind) >= week:
		return lasts
	}
	return nothing
}

// posted records that news were posted.
func (s *state) posted(r *record, n news, now time.Time) {
	r.owed = false
	r.turn = ""
	r.Behind = time.Time{}
	if n == ended || n == passed {
		r.Told = time.Time{}
		r.Ended = now
		return
	}
	r.Told = now
	r.Title = shorten(r.problem.Text, maxTitle)
	r.Count, r.Last = r.problem.Count, r.problem.Last
	s.Records = slices.DeleteFunc(s.Records, r.replaces)
}

// isReplaced reports whether a problem has given way to one that has yet to be posted.
func (s *state) isReplaced(r *record) bool {
	return slices.ContainsFunc(s.Records, func(other *record) bool { return other.isNew() && other.replaces(r) })
}

// unconfirmed reports whether the last check has found a change that the next one must confirm.
func (s *state) unconfirmed() bool {
	return slices.ContainsFunc(s.Records, func(r *record) bool {
		return r.Told.IsZero() && r.found == 1 || r.open() && r.missed == 1
	})
}

// owesEnd reports whether the end of a problem has yet to be posted.
func (s *state) owesEnd() bool {
	return slices.ContainsFunc(s.Records, func(r *record) bool { return r.open() && r.missed > 0 })
}
