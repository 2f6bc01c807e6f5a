package doctor

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Dismissed has the keys of the problems that the operator has dismissed, each with its Last at that time.
type Dismissed map[string]time.Time

// Dismiss returns those of the findings that can be dismissed.
func Dismiss(all []Finding) Dismissed {
	d := Dismissed{}
	for _, f := range all {
		if f.Wrong() && (f.Optional || !f.Last.IsZero()) {
			d[cmp.Or(f.Key, f.Text)] = f.Last
		}
	}
	return d
}

// Apply leaves out past events unless there have been more, and turns dismissed checks into hints.
func (d Dismissed) Apply(all []Finding) (rest []Finding) {
	for _, f := range all {
		last, dismissed := d[cmp.Or(f.Key, f.Text)]
		switch {
		case !dismissed || !f.Wrong():
		case f.Optional:
			f.Do, f.Hint = "", "this check is dismissed, and counts again once it has worked"
		case !f.Last.IsZero() && f.Last.UnixMilli() == last.UnixMilli():
			// Not "before": the clock may have been set back. A restart may drop what is below a millisecond.
			continue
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
