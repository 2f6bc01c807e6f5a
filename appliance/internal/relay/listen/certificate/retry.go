package certificate

import (
	"crypto/tls"
	"errors"
	"net/url"
	"strings"
	"time"
)

// Let's Encrypt forgives a name one failed validation in twelve minutes, and pauses a name that keeps failing more
// often than once a day.
const (
	minRetryDelay     = 2 * time.Minute // doubled after each failure
	maxRetryDelay     = 24 * time.Hour
	maxUnreachedDelay = time.Hour          // such orders count against no limit
	urgentDelay       = 12 * time.Minute   // shortly before the certificate expires
	maxServerWait     = 7 * 24 * time.Hour // the longest period of a limit of Let's Encrypt
	trustedWaits      = 3                  // failures after which a short Retry-After no longer shortens the delay
	maxUnfinished     = 3                  // orders in a row that a stop or a crash may end without a delay
	maxCause          = 2000               // bytes; the message for a paused name has a long link
)

// retry is what remains of the failed orders for a domain. It is stored, so that a restart makes no extra order.
type retry struct {
	Setup      string        `json:"setup"`      // ACMEOptions.Setup of the orders
	Failures   int           `json:"failures"`   // in a row, that the server knows of
	Unreached  int           `json:"unreached"`  // orders since then that did not reach the server
	Unfinished int           `json:"unfinished"` // orders that have begun since the last failure
	Cause      string        `json:"cause"`
	Failed     time.Time     `json:"failed"`
	Delay      time.Duration `json:"delayNanoseconds"`      // that this package chose, from Failed
	ServerWait time.Duration `json:"serverWaitNanoseconds"` // that the server demanded, from Failed
	// Replaces is the serial number of the certificate in use, if the orders began before its usual time. It keeps them
	// and their delays going after a restart.
	Replaces string `json:"replaces,omitempty"`

	known time.Time // since when this process knows of the failure, by the monotonic clock
}

// after returns the state after another failure. pair is the certificate in use, or nil.
func (r retry) after(err error, pair *tls.Certificate, now time.Time) retry {
	r.Cause = causeOf(err)
	r.Failed, r.known, r.Unfinished = now.Round(0), time.Now(), 0
	r.ServerWait = min(serverWait(err), maxServerWait)
	if isUnreached(err) {
		r.Unreached++
		r.Delay = min(doubled(r.Unreached), maxUnreachedDelay)
	} else {
		r.Failures, r.Unreached = r.Failures+1, 0
		r.Delay = doubled(r.Failures)
	}
	if r.ServerWait > 0 && r.Failures <= trustedWaits {
		r.Delay = min(r.Delay, r.ServerWait)
	}
	if pair != nil && now.Before(pair.Leaf.NotAfter) {
		r.Delay = min(r.Delay, max(pair.Leaf.NotAfter.Sub(now)/3, urgentDelay))
	}
	return r
}

func causeOf(err error) string { return shortened(err.Error()) }

// shortened returns a text from the server as one line of limited length.
func shortened(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	return strings.ToValidUTF8(text[:min(len(text), maxCause)], "")
}

// doubled returns the delay after the given number of failures.
func doubled(failures int) time.Duration {
	return min(minRetryDelay<<min(max(failures-1, 0), 16), maxRetryDelay)
}

// resumed returns a stored state for a new process. Only the wait that the server demanded outlasts other settings.
func (r retry) resumed(setup string) retry {
	r.known = time.Now()
	if r.Setup != setup {
		r.Setup, r.Failures, r.Unfinished, r.Delay = setup, 0, 0, 0
	}
	if r.Unreached > 0 {
		r.Unreached, r.Delay = 0, 0
	}
	return r
}

// elapsed returns the time since the failure. The wall clock counts if it says more: only it knows how long the relay
// was stopped.
func (r retry) elapsed(now time.Time) time.Duration {
	return max(time.Since(r.known), now.Sub(r.Failed))
}

// left returns the time until the next order.
func (r retry) left(now time.Time) time.Duration {
	return max(max(r.Delay, r.ServerWait)-r.elapsed(now), 0)
}

// errRegistering marks the errors of the first step of an order.
var errRegistering = errors.New("registering")

// isUnreached reports whether an order failed without an answer of the server, before it had asked for anything.
func isUnreached(err error) bool {
	_, noAnswer := errors.AsType[*url.Error](err)
	return noAnswer && errors.Is(err, errRegistering)
}
