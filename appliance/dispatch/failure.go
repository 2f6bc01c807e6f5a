package dispatch

import (
	"errors"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/internal/verdict"
	"github.com/holdmail/holdmail/appliance/outbound"
	"github.com/holdmail/holdmail/appliance/resolve"
	"github.com/holdmail/holdmail/storage"
)

// failure is what an error means for the next tries.
type failure struct {
	reason     string
	final      bool // another try would have the same result
	doubted    bool // it is final, although the target may have the envelope
	everyone   bool // it may concern the envelopes of all mailboxes
	silent     bool // the target was reached, and has not answered
	backoff    backoff
	retryAfter time.Duration

	envelope string    // id of the one that was tried
	received time.Time // of that envelope
	probe    bool      // it was tried after an older one had failed: see overtaken
	hung     bool      // the try has kept a slot for long
}

// failureOf judges the error of a try.
func failureOf(err error) failure {
	f, ok := errors.AsType[*egress.Failure](err)
	switch {
	case errors.Is(err, outbound.ErrSlow):
		return failure{reason: err.Error(), backoff: unwilling, silent: true}
	case errors.Is(err, outbound.ErrUnconfirmed), errors.Is(err, errSentBack), errors.Is(err, errMayReturn):
		return failure{reason: err.Error(), final: true, doubted: true}
	case errors.Is(err, ErrNoRoute):
		return failure{reason: err.Error(), final: true}
	case errors.Is(err, storage.ErrFull):
		return failure{reason: reasonNoRoom, backoff: unreachable}
	case !ok: // in this relay: no slot, or the disk is full
		return failure{reason: err.Error(), backoff: unreachable}
	case f.Status == http.StatusInternalServerError: // it may be about this envelope, so Retry-After must not stop others
		return failure{reason: f.Message, backoff: unwilling}
	case f.Status != 0:
		return failure{reason: f.Message, final: verdict.Of(f.Status, f.ByRelay, f.RetryAfter).Ends(), backoff: unwilling, retryAfter: f.RetryAfter}
	case f.Party == egress.Relay:
		return failure{reason: f.Message, backoff: unwilling, silent: true} // perhaps only because this envelope is large
	}
	return failure{reason: f.Message, everyone: true, backoff: unreachable}
}

// lookupFailure returns the error of a try that did not find the service. The owner of the mailbox reads
// its message, so that has no address.
func lookupFailure(err error) error {
	message := err.Error()
	if f, ok := errors.AsType[*egress.Failure](err); ok {
		message = f.Message
	} else if errors.Is(err, resolve.ErrUnreachable) {
		message = "the service cannot be looked up now"
	}
	return &egress.Failure{Party: egress.Name, Message: message, Cause: err}
}
