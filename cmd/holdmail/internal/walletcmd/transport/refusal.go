package transport

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// Refusal means that a relay itself has not taken an envelope: for now if the error is temporary, and otherwise for good.
// No other error shows that a later try would fail. It may come from a proxy, or from the login page of a hotel.
type Refusal struct {
	error
	Wait time.Duration // before the next try; 0 if the relay does not say
}

// Unwrap returns the error with the text.
func (r Refusal) Unwrap() error { return r.error }

// asRefusal returns the explanation of an answer, as a Refusal if the answer is a relay's or asks for a pause.
func asRefusal(refused *client.Error, explanation error) error {
	asksForPause := refused.Status == http.StatusTooManyRequests || refused.RetryAfter > 0 && cli.ExitCode(explanation) == cli.ExitLater
	if refused.ByRelay || asksForPause {
		return Refusal{explanation, refused.RetryAfter}
	}
	return explanation
}

// explain returns the error of a call to a relay as a sentence for the sender.
func explain(relay string, size messageSize, err error) error {
	refused, answered := errors.AsType[*client.Error](err)
	reason, isForbidden := errors.AsType[forbidden](err)
	switch {
	case err == nil:
		return nil
	case reason == errRedirected:
		return fmt.Errorf("%s did not take the message: %w", relay, reason)
	case isForbidden:
		return fmt.Errorf("%s was not called, because %w", relay, reason)
	case IsUntrusted(err):
		return fmt.Errorf("%s is not trusted: %w", relay, err)
	case answered:
		return asRefusal(refused, explainAnswer(relay, size, refused))
	case client.Temporary(err):
		return cli.Temporary(fmt.Errorf("%s cannot be reached: %w", relay, err))
	}
	return fmt.Errorf("%s did not take the message: %w", relay, err)
}

func explainAnswer(relay string, size messageSize, refused *client.Error) error {
	switch lasting := !client.Temporary(refused); {
	case refused.Status == http.StatusRequestEntityTooLarge:
		return fmt.Errorf("the message is too large for %s: encrypted, it is %d bytes; %s", relay, size.posted, size.whatFits(refused))
	case lasting && (refused.ByRelay || refused.Status < http.StatusBadRequest):
		return fmt.Errorf("%s refused the message (%s)", relay, answer(refused))
	case lasting:
		return cli.Temporary(fmt.Errorf("%s cannot be reached: the answer (%s) may be from a proxy in front of it", relay, answer(refused)))
	case refused.Limit == "space": // its Retry-After only keeps programs from trying too often
		return cli.Temporary(fmt.Errorf("%s has no room for the message until the recipient reads the mail that waits (429: mailbox full); "+
			"a smaller one may fit, and its operator can raise ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES", relay))
	case refused.RetryAfter > 0:
		return cli.Temporary(fmt.Errorf("%s cannot take the message now (%s), and asks to wait %v", relay, answer(refused), refused.RetryAfter))
	}
	return cli.Temporary(fmt.Errorf("%s cannot take the message now (%s)", relay, answer(refused)))
}

// explainPassedOn is like explain for an answer of which the sender's relay has passed on only the status, the pause and
// the limit. An older relay does not tell a full mailbox from a spent budget.
func explainPassedOn(relay string, size messageSize, status int, own *client.Error) error {
	refused := &client.Error{Status: status, RetryAfter: own.RetryAfter, Limit: own.Limit, LimitBytes: own.LimitBytes}
	refused.ByRelay = refused.Limit != "" || status == http.StatusBadRequest || status == http.StatusUnprocessableEntity
	if status == http.StatusTooManyRequests && refused.Limit == "" {
		const cause = "it is busy, or the mailbox is full until the recipient reads the mail"
		return asRefusal(refused, cli.Temporary(fmt.Errorf("%s cannot take the message now (%s): %s", relay, answer(refused), cause)))
	}
	return explain(relay, size, refused)
}

// answer returns the status of a refusal and its reason.
func answer(refused *client.Error) string {
	if refused.Message == "" {
		return fmt.Sprint(refused.Status, " ", http.StatusText(refused.Status))
	}
	return fmt.Sprintf("%d: %s", refused.Status, terminal.Line(refused.Message))
}
