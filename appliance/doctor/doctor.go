// Package doctor finds out what is wrong with a relay or with a home computer, and says what to do.
//
// It has a list of checks for each. Their findings are in the order in which to act on them, because a
// cause comes before what it causes. The package changes nothing, and does not know how the findings
// are shown.
package doctor

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
)

// Finding is the result of a check.
type Finding struct {
	Text string `json:"text"`         // what the check has found
	Do   string `json:"do,omitempty"` // what to do about it; empty if all is well
	// Hint is advice on something that is no problem, or that was not tested. Do is then empty.
	Hint string `json:"hint,omitempty"`

	// Key identifies a problem while its figures and times change. If it is empty, Text does.
	Key string `json:"key,omitempty"`
	// Last is the time of the last one, if the problem is about past events. They can be dismissed.
	Last time.Time `json:"last,omitzero"`
	// Optional means that the check cannot work on every machine. It can be dismissed.
	Optional bool `json:"optional,omitempty"`

	unsure bool // a Watch neither posts the problem nor takes it for ended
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

// findings is a list that checks add to.
type findings []Finding

func (f *findings) ok(format string, values ...any) {
	*f = append(*f, Finding{Text: fmt.Sprintf(format, values...)})
}

// hint adds advice that changes no exit code and raises no alert.
func (f *findings) hint(advice, format string, values ...any) {
	*f = append(*f, Finding{Text: fmt.Sprintf(format, values...), Hint: advice})
}

// wrong adds a problem, whose key comes from the format. The result is valid until the next finding is added.
func (f *findings) wrong(do, format string, values ...any) *Finding {
	*f = append(*f, Finding{Text: fmt.Sprintf(format, values...), Do: do, Key: keyOf(format)})
	return &(*f)[len(*f)-1]
}

// about tells a problem from others with the same format, such as those of other addresses or hooks.
func (f *Finding) about(subject string) *Finding {
	f.Key = keyOf(f.Key + subject)
	return f
}

// lastAt marks a problem as one of past events.
func (f *Finding) lastAt(t time.Time) *Finding {
	f.Last = t
	return f
}

func keyOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// isNearlyFull reports whether used is at least four fifths of max. A max of 0 means unlimited.
func isNearlyFull(used, max int64) bool { return max > 0 && float64(used) >= 0.8*float64(max) }
