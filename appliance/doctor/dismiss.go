package doctor

import (
	"cmp"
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
			f.Do, f.Hint = "", "this check is dismissed, and raises no alert"
		case f.Last.Equal(last): // not "before": the clock may have been set back
			continue
		}
		rest = append(rest, f)
	}
	return rest
}
