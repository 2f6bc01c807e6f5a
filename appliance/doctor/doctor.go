// Package doctor finds out what is wrong with a relay or with a home computer, and says what to do.
//
// It has a list of checks for each. Their findings are in the order in which to act on them, because a
// cause comes before what it causes. The package changes nothing, and does not know how the findings
// are shown.
package doctor

import (
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
)

// Finding is the result of a check.
type Finding struct {
	Text string `json:"text"`         // what the check has found
	Do   string `json:"do,omitempty"` // what to do about it; empty if all is well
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
	}
	return all
}

// findings is a list that checks add to.
type findings []Finding

func (f *findings) ok(format string, values ...any) {
	*f = append(*f, Finding{Text: fmt.Sprintf(format, values...)})
}

func (f *findings) wrong(do, format string, values ...any) {
	*f = append(*f, Finding{Text: fmt.Sprintf(format, values...), Do: do})
}

// isNearlyFull reports whether used is at least four fifths of max. A max of 0 means unlimited.
func isNearlyFull(used, max int64) bool { return max > 0 && float64(used) >= 0.8*float64(max) }
