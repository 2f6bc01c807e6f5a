package transport

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// Failure describes a failed delivery attempt. It is marked as temporary unless the refusal is permanent, the envelope is
// too large, or the certificate is untrusted.
type Failure struct {
	error
	Verdict  verdict.Verdict
	Wait     time.Duration // the response's Retry-After, or 0
	TooLarge bool          // a relay or a proxy has refused the size, which says nothing about a smaller envelope
	// Doubtful means that the status suggests a permanent refusal, but the response is not known to come from a relay. An
	// agent may have rejected only this envelope, so others may still succeed.
	Doubtful bool
	// MayHaveArrived means that the envelope has left, and that no answer has refused it.
	MayHaveArrived bool
	// RateLimited means that the relay's rate limit has refused the envelope, so that a pause helps.
	RateLimited bool
	status      int // the HTTP status; 0 if there was no response
}

// Unwrap returns the underlying error.
func (f Failure) Unwrap() error { return f.error }

// FailureIn returns the Failure in err. Any other error has the verdict NoWord.
func FailureIn(err error) Failure {
	if f, ok := errors.AsType[Failure](err); ok {
		return f
	}
	return Failure{error: err}
}

// AsTooLarge returns the temporary error for a post that has been cut off with err, while smaller ones have passed.
func AsTooLarge(err error) error {
	f := FailureIn(err)
	f.error = notice.WithAdvice(fmt.Errorf("%w, but it answers small requests, so the message may be too large for a proxy in front of it", f.error),
		"; its operator can raise the proxy's limit, such as max_size of Caddy")
	f.TooLarge = true
	return cli.Temporary(f)
}

// call is a finished call to a relay.
type call struct {
	endpoint string // of the recipient
	via      string // the sender's relay, if err is about that one
	passedOn bool   // err is the recipient's response, as forwarded by the sender's relay
	// exitAdvice is the advice to show after a 403, if the call used a Tor exit without --socks. Otherwise it is "".
	exitAdvice string
	size       messageSize
	unsent     bool // no connection was made
	// followsDoubt means that an earlier post of the same envelope in this call may have arrived.
	followsDoubt bool
	err          error
}

// result returns nil if the envelope is stored, and otherwise a Failure. A malformed or forbidden address gives a plain error.
func (c call) result() error {
	if reason, ok := errors.AsType[forbidden](c.err); ok {
		return fmt.Errorf("%s was not called, because %w", c.relay(), reason)
	}
	if errors.Is(c.err, safehttp.ErrEndpoint) {
		return fmt.Errorf("%s was not called: %w", c.relay(), c.err)
	}
	if c.err == nil {
		return nil
	}
	f := Failure{TooLarge: isTooLarge(c.err), MayHaveArrived: c.followsDoubt || !c.unsent}
	if answer, ok := errors.AsType[*client.Error](c.err); ok {
		f.Verdict, f.status = verdict.Of(answer.Status, answer.ByRelay, answer.RetryAfter), answer.Status
		f.Doubtful = f.Verdict == verdict.NoWord && verdict.MayEnd(answer.Status)
		isRefusal := f.Verdict != verdict.NoWord || f.Doubtful
		f.MayHaveArrived = c.followsDoubt || !isRefusal || answer.Status >= http.StatusInternalServerError
		f.RateLimited = answer.Status == http.StatusTooManyRequests && answer.Message == "Rate limit exceeded"
		if !f.TooLarge { // a Retry-After on a 413 would also delay smaller letters
			f.Wait = answer.RetryAfter
		}
	}
	f.error = c.explain(f.Verdict)
	// A retry rarely fixes an untrusted certificate, so a first send fails at once.
	if f.Verdict.Ends() || IsUntrusted(c.err) {
		return f
	}
	return cli.Temporary(f)
}

func isTooLarge(err error) bool {
	answer, ok := errors.AsType[*client.Error](err)
	return ok && answer.Status == http.StatusRequestEntityTooLarge
}
