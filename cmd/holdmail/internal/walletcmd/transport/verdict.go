package transport

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// Verdict says what a try shows about an envelope.
type Verdict int

const (
	// NoWord means that the recipient's relay is not known to have answered. An answer may be from a proxy, or from
	// the login page of a hotel.
	NoWord Verdict = iota
	// Stored means that an answer has confirmed the envelope.
	Stored
	// RefusedForNow means that a relay has asked for a later try.
	RefusedForNow
	// RefusedForGood means that a relay itself has refused the envelope. Only this verdict ends a letter before its time.
	RefusedForGood
)

// judge returns the verdict on a call that has ended with err.
func judge(err error) Verdict {
	if err == nil {
		return Stored
	}
	answer, ok := errors.AsType[*client.Error](err)
	if !ok {
		return NoWord
	}
	mayPass := answer.Status == http.StatusUnauthorized || client.Temporary(answer)
	asksForPause := answer.Status == http.StatusTooManyRequests || answer.RetryAfter > 0
	switch {
	case mayPass && (answer.ByRelay || asksForPause):
		return RefusedForNow
	case answer.ByRelay && answer.Status >= http.StatusBadRequest:
		return RefusedForGood
	}
	return NoWord
}

// Failure is the error of a try that has not stored the envelope. It is marked as temporary unless a first send fails with it.
type Failure struct {
	error
	Verdict Verdict
	Wait    time.Duration // before the next try; 0 if the answer does not say
}

// Unwrap returns the error with the text.
func (f Failure) Unwrap() error { return f.error }

// FailureIn returns the Failure in err. Any other error has the verdict NoWord.
func FailureIn(err error) Failure {
	if f, ok := errors.AsType[Failure](err); ok {
		return f
	}
	return Failure{error: err}
}

// call is a finished call to a relay.
type call struct {
	endpoint string // of the recipient
	via      string // the sender's relay, if err is about that one
	passedOn bool   // the sender's relay has got the answer in err
	byExit   bool   // the endpoint is called through Tor only because the sender has an onion address
	size     messageSize
	err      error
}

// result returns nil if the envelope is stored, and otherwise a Failure. An address that is never called gives a plain error.
func (c call) result() error {
	if reason, ok := errors.AsType[forbidden](c.err); ok {
		return fmt.Errorf("%s was not called, because %w", c.relay(), reason)
	}
	if errors.Is(c.err, egress.ErrEndpoint) {
		return fmt.Errorf("%s was not called: %w", c.relay(), c.err)
	}
	verdict := judge(c.err)
	if verdict == Stored {
		return nil
	}
	f := Failure{error: c.explain(verdict), Verdict: verdict}
	if answer, ok := errors.AsType[*client.Error](c.err); ok {
		f.Wait = answer.RetryAfter
	}
	// Waiting rarely changes a size limit or a certificate, so a sender who is present learns of them at once.
	if verdict == RefusedForGood || isTooLarge(c.err) || IsUntrusted(c.err) {
		return f
	}
	return cli.Temporary(f)
}

func isTooLarge(err error) bool {
	answer, ok := errors.AsType[*client.Error](err)
	return ok && answer.Status == http.StatusRequestEntityTooLarge
}
