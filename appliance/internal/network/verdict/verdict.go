// Package verdict decides what another relay's answer means for an envelope: whether the answer is the relay's own word,
// and whether it ends the envelope. The wallet, delivery policies and OpenPayload all follow it.
//
// It makes no connection, and does not know who sends or when the next try is.
package verdict

import (
	"net/http"
	"slices"
	"time"
)

// Verdict says what a try that was not confirmed shows about an envelope.
type Verdict int

const (
	// NoWord means that no relay is known to have answered. An answer may be from a proxy, or from the login page of
	// a hotel.
	NoWord Verdict = iota
	// RefusedForNow means that the answer asks for a later try.
	RefusedForNow
	// TooLarge means that something in front of the relay has refused the size of the envelope. Waiting rarely changes that.
	TooLarge
	// RefusedForGood means that a relay itself has refused the envelope.
	RefusedForGood
)

// Of returns the verdict on an answer. The status is 0 if there was no answer, byRelay is the result of IsByRelay, and
// retryAfter is 0 unless the answer asks for a pause.
func Of(status int, byRelay bool, retryAfter time.Duration) Verdict {
	mayPass := status == http.StatusUnauthorized || invitesRetry(status)
	switch {
	case mayPass && (byRelay || retryAfter > 0), status == http.StatusTooManyRequests:
		return RefusedForNow
	case byRelay && status >= http.StatusBadRequest:
		return RefusedForGood
	case status == http.StatusRequestEntityTooLarge:
		return TooLarge
	}
	return NoWord
}

// Ends reports whether v ends a copy, a forward or a first send. A letter in the outbox ends only by RefusedForGood, because
// its sender is not there to send a smaller one.
func (v Verdict) Ends() bool { return v == RefusedForGood || v == TooLarge }

// MayEnd reports whether a relay's own answer with this status ends an envelope.
func MayEnd(status int) bool { return Of(status, true, 0).Ends() }

// invitesRetry reports whether a status says that the same request may succeed later, whoever has answered.
func invitesRetry(status int) bool {
	passing := []int{http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests}
	return slices.Contains(passing, status) || status >= http.StatusInternalServerError
}
