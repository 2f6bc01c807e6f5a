package retry

import (
	"slices"
	"strings"
	"time"
)

// These limit how often an outage's text changes. The first maxCauses causes are each shown immediately, up to maxReturns
// times. After that, the text changes only once per causePause, or for a cause that has persisted for lastingTime.
const (
	maxCauses   = 16
	maxReturns  = 3
	causePause  = time.Hour
	lastingTime = 5 * time.Minute
)

// Outage rate-limits the error text of an ongoing failure. Each new text is logged and written to disk, and many errors
// differ on each call: they include a port or a time, or several causes alternate. The zero value means no outage.
type Outage struct {
	shown   string
	changed time.Duration
	counts  map[string]int // says how often each cause was shown

	latest string        // is the cause of the last error
	since  time.Duration // is when that cause began
}

// Text returns the text to show after err. now is the reading of a steady clock.
func (o *Outage) Text(err error, now time.Duration) string {
	cause := causeIn(err.Error())
	if cause != o.latest {
		o.latest, o.since = cause, now
	}
	if o.shown != "" && cause == causeIn(o.shown) {
		return o.shown
	}
	switch n := o.counts[cause]; {
	case o.counts == nil:
		o.counts = map[string]int{cause: 1}
	case n < maxReturns && (n > 0 || len(o.counts) < maxCauses):
		o.counts[cause]++
	case now-o.changed < causePause && now-o.since < lastingTime:
		return o.shown
	}
	o.shown, o.changed = err.Error(), now
	return o.shown
}

// Shown returns the last result of Text.
func (o *Outage) Shown() string { return o.shown }

// causeIn returns the text of an error without its URLs, addresses and times, which have a slash or a digit after a colon.
func causeIn(text string) string {
	varies := func(word string) bool {
		return slices.ContainsFunc(strings.Split(word, ":")[1:], func(part string) bool { return strings.IndexAny(part, "/0123456789") == 0 })
	}
	return strings.Join(slices.DeleteFunc(strings.Fields(text), varies), " ")
}
