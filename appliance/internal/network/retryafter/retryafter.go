// Package retryafter reads how long a server wants a client to wait (RFC 9110, section 10.2.3).
//
// It does not know which statuses call for that, nor how long the caller is willing to wait.
package retryafter

import (
	"errors"
	"math"
	"net/http"
	"strconv"
	"time"
)

// Of returns the wait in the header of an answer, given as seconds or as a date, or 0 if there is none. A date counts
// from the server's own Date, because the clock of this machine may be wrong.
func Of(h http.Header) time.Duration {
	wait, _ := Lookup(h)
	return wait
}

// Plausible is like Of, but returns 0 for a wait of 68 years or more, which means nothing.
func Plausible(h http.Header) time.Duration {
	if wait := Of(h); wait < math.MaxInt32*time.Second {
		return wait
	}
	return 0
}

// Lookup is like Of, but also reports whether the header has a valid value, which may be a wait of 0.
func Lookup(h http.Header) (wait time.Duration, ok bool) {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second, true
	}
	until, err := http.ParseTime(value)
	if err != nil {
		return 0, false
	}
	now, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return max(until.Sub(now), 0), true
}
