package transport

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
)

// Failure is the error of a try that has not stored the envelope. It is marked as temporary unless a first send fails with it.
type Failure struct {
	error
	Verdict  client.Verdict
	Wait     time.Duration // before the next try; 0 if the answer does not say
	TooLarge bool          // a relay or a proxy has refused the size, which says nothing about a smaller envelope
	// Doubtful means that the answer looks like a refusal for good, and is no relay's word. It may be an agent's about
	// this envelope alone, so it says nothing about another.
	Doubtful bool
	status   int // of the answer; 0 without one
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
	// exitAdvice is the advice for a call through an exit of Tor that the user has not chosen with --socks, or "".
	exitAdvice string
	unlisted   string // the remedy, if the sender's own relay keeps no mail for the recipient
	size       messageSize
	err        error
}

// result returns nil if the envelope is stored, and otherwise a Failure. An address that is never called gives a plain error.
func (c call) result() error {
	if reason, ok := errors.AsType[forbidden](c.err); ok {
		return fmt.Errorf("%s was not called, because %w", c.relay(), reason)
	}
	if errors.Is(c.err, egress.ErrEndpoint) {
		return fmt.Errorf("%s was not called: %w", c.relay(), c.err)
	}
	if c.err == nil {
		return nil
	}
	f := Failure{TooLarge: isTooLarge(c.err)}
	if answer, ok := errors.AsType[*client.Error](c.err); ok {
		f.Verdict, f.status = answer.Verdict(), answer.Status
		f.Doubtful = f.Verdict == client.NoWord && (&client.Error{Status: answer.Status, ByRelay: true}).Verdict().Ends()
		if !f.TooLarge { // smaller letters would wait too
			f.Wait = answer.RetryAfter
		}
	}
	f.error = c.explain(f.Verdict)
	// Waiting rarely changes a certificate, so a sender who is present learns of it at once.
	if f.Verdict.Ends() || IsUntrusted(c.err) {
		return f
	}
	return cli.Temporary(f)
}

func isTooLarge(err error) bool {
	answer, ok := errors.AsType[*client.Error](err)
	return ok && answer.Status == http.StatusRequestEntityTooLarge
}
