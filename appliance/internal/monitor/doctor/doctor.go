// Package doctor has what the checks of a relay and of a home computer share: findings, their dismissal, and the causes
// of a failed call to a relay. The checks are in the packages relaydoctor and homedoctor.
//
// Findings are in the order in which to act on them, because a cause comes before what it causes. The package does not
// know how they are shown.
package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
)

// Finding is the result of a check.
type Finding struct {
	Text string `json:"text"`         // what the check has found
	Do   string `json:"do,omitempty"` // what to do about it; empty if all is well
	// Hint is advice on something that is no problem, or that was not tested. Do is then empty.
	Hint string `json:"hint,omitempty"`

	// Kind and Subject are those of a status.Problem. A hint that has them says why that problem was not tested.
	// A finding that has them, and neither Do nor Hint, says that the check for that problem has passed.
	Kind    string `json:"kind,omitempty"`
	Subject string `json:"subject,omitempty"`
	// Key identifies a problem while its words and figures change. If it is empty, Text does.
	Key string `json:"key,omitempty"`
	// Count is how many events the problem is about, if it counts any.
	Count int64 `json:"count,omitempty"`
	// Last is the time of the last one. A finding that has it can be dismissed until there is another.
	Last time.Time `json:"last,omitzero"`
	// Optional means that the check cannot work on every machine. It can be dismissed.
	Optional bool `json:"optional,omitempty"`
	// Lasting marks a hint about a fault that still holds, so that not all is well.
	Lasting bool `json:"lasting,omitempty"`

	dismissAdvice string // the part of Do that a dismissal ends
	earlierKey    string // of the problem that has told the same events before
	isOver        bool   // a dismissal leaves no hint, although alerts treat the problem as a condition

	// Unsure means that alerts neither post the problem nor take it for ended.
	Unsure bool `json:"-"`
	// Unread is a source of which alerts take no problem for ended.
	Unread problemkind.Source `json:"-"`
}

// Wrong reports whether there is something to do.
func (f Finding) Wrong() bool { return f.Do != "" }

var setting = lazy.Regexp(`\b(ARCHON|CONCH|HOLDMAIL)_[A-Z_]+`)

// InFile adds the path of the settings file to what to do about the findings, where that names a setting.
func InFile(path string, all []Finding) []Finding {
	for i, f := range all {
		if setting().MatchString(f.Do) {
			all[i].Do += " (settings: " + path + ")"
		}
		if setting().MatchString(f.Hint) {
			all[i].Hint += " (settings: " + path + ")"
		}
	}
	return all
}

// Findings is a list that checks add to.
type Findings []Finding

// OK adds the success of a check.
func (f *Findings) OK(format string, values ...any) {
	*f = append(*f, Finding{Text: fmt.Sprintf(format, values...)})
}

// Passed adds the success of a check that can be dismissed. subject may be "".
func (f *Findings) Passed(kind problemkind.Kind, subject, format string, values ...any) {
	*f = append(*f, Finding{Text: fmt.Sprintf(format, values...), Kind: string(kind), Subject: subject})
}

// Hint adds advice that changes no exit code and raises no alert. The result is valid until the next finding is added.
func (f *Findings) Hint(advice, format string, values ...any) *Finding {
	*f = append(*f, Finding{Text: fmt.Sprintf(format, values...), Hint: advice})
	return &(*f)[len(*f)-1]
}

// Wrong adds a problem. The result is valid until the next finding is added.
func (f *Findings) Wrong(kind problemkind.Kind, do, format string, values ...any) *Finding {
	text := fmt.Sprintf(format, values...)
	*f = append(*f, Finding{Text: text, Do: do + container.AboutLoopback(text)})
	return (*f)[len(*f)-1].Of(kind)
}

// Of says which kind of problem a finding is about.
func (f *Finding) Of(kind problemkind.Kind) *Finding {
	f.Kind = string(kind)
	f.Key = kind.Key()
	return f
}

// About tells a problem from others of its kind, such as those of other addresses or hooks. The subject is a part of
// stored keys, so its words never change.
func (f *Finding) About(subject string) *Finding {
	f.Subject = subject
	f.Key = problemkind.Kind(f.Kind).KeyAbout(subject)
	return f
}

// Adding gives a problem further advice. advice may be "".
func (f *Finding) Adding(advice string) *Finding {
	if advice != "" {
		f.Do += "; " + advice
	}
	return f
}

// UntilDismissed appends advice that the hint of a dismissed problem leaves out. advice begins with its punctuation.
func (f *Finding) UntilDismissed(advice string) *Finding {
	f.Do += advice
	f.dismissAdvice = advice
	return f
}

// EndedAt is like LastAt for a condition of which nothing holds once the operator has dismissed it.
func (f *Finding) EndedAt(t time.Time) {
	f.Last, f.isOver = t, true
}

// Follows says that a problem of another kind has told the same events, so that its dismissal counts for this one too.
func (f *Finding) Follows(kind problemkind.Kind) { f.earlierKey = kind.Key() }

// Past marks a hint as one about past events, of which the last was at a time. name tells it from other hints, and never changes.
func (f *Finding) Past(name string, last time.Time) {
	f.Key, f.Last = problemkind.Hash(name), last
}

// Counting makes alerts post a problem again when n has risen.
func (f *Finding) Counting(n int64) *Finding {
	f.Count = n
	return f
}

// LastAt gives a problem the time of its last event.
func (f *Finding) LastAt(t time.Time) *Finding {
	f.Last = t
	return f
}

// Minute is the format of a time of day in a finding.
const Minute = "2006-01-02 15:04 MST"

// IsNearlyFull reports whether used is at least four fifths of max. A max of 0 means unlimited.
func IsNearlyFull(used, max int64) bool { return max > 0 && float64(used) >= 0.8*float64(max) }

// Dismissed has the keys of the problems that the operator has dismissed, each with its Last at that time.
type Dismissed map[string]time.Time

func (f Finding) isDismissible() bool {
	if f.Wrong() {
		return f.Optional || !f.Last.IsZero()
	}
	return !f.Lasting && !f.Last.IsZero()
}

// Dismiss returns those of the findings that can be dismissed.
func Dismiss(all []Finding) Dismissed {
	d := Dismissed{}
	for _, f := range all {
		if f.isDismissible() {
			d[cmp.Or(f.Key, f.Text)] = f.Last
		}
	}
	return d
}

// Apply leaves out dismissed events, and turns dismissed problems that still hold into hints. A further event undoes both.
func (d Dismissed) Apply(all []Finding) (rest []Finding) {
	for _, f := range all {
		last, dismissed := d[cmp.Or(f.Key, f.Text)]
		// The times must be equal, because the clock may have been set back. A restart may drop fractions of a millisecond.
		isUnchanged := f.Last.UnixMilli() == last.UnixMilli()
		switch {
		case f.earlierKey != "" && f.Last.UnixMilli() == d[f.earlierKey].UnixMilli():
			continue
		case !dismissed || !f.isDismissible():
		case f.Optional:
			f.Lasting = true
			f.Do, f.Hint = "", "you have dismissed this problem, so it is only a hint; if it ends and comes back, doctor reports it as a problem again"
		case isUnchanged && !f.isOver && problemkind.Kind(f.Kind).Row().Alert == problemkind.Condition:
			f.Lasting = true
			f.Do, f.Hint = "", "you have dismissed this problem, but it still holds: "+strings.Replace(f.Do, f.dismissAdvice, "", 1)
		case isUnchanged:
			continue
		case f.Kind == string(problemkind.HookFailed) && f.Last.Before(last) && last.Before(time.Now()):
			continue // the newest of the dismissed failures is no longer owed
		}
		rest = append(rest, f)
	}
	return rest
}

// Standing returns d without the checks that do not fail any more, so that their next failure counts. all has the
// findings of every check, before or after Apply.
func (d Dismissed) Standing(all []Finding) Dismissed {
	standing := maps.Clone(d)
	maps.DeleteFunc(standing, func(key string, last time.Time) bool {
		return last.IsZero() && !slices.ContainsFunc(all, func(f Finding) bool { return cmp.Or(f.Key, f.Text) == key })
	})
	return standing
}
