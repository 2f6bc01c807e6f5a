package transport

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// remedied is the error with advice that package client returns when a relay refuses the sender's DID.
type remedied interface {
	error
	Remedy() string
}

// relay names the relay that the error of a call is about.
func (c call) relay() string {
	if c.via != "" {
		return "your relay at " + c.via
	}
	return c.theirs()
}

func (c call) theirs() string { return "the recipient's relay at " + terminal.Line(c.endpoint) }

// explain returns the error of a call as a sentence for the sender.
func (c call) explain(v verdict.Verdict) error {
	answer, answered := errors.AsType[*client.Error](c.err)
	signIn, hasRemedy := errors.AsType[remedied](c.err)
	switch {
	case hasRemedy:
		return fmt.Errorf("%s refused the message (%s): %s", c.relay(), quote(answer), signIn.Remedy())
	case IsNotKept(c.err):
		return fmt.Errorf("%s refused the message (%s); %s", c.relay(), quote(answer), UnlistedAdvice)
	case IsUntrusted(c.err):
		return fmt.Errorf("%s is not trusted: %w", c.relay(), c.err)
	case !answered:
		return fmt.Errorf("%s cannot be reached: %w", c.relay(), c.err)
	case isTooLarge(answer):
		fits, advice := c.size.whatFits(answer)
		return notice.WithAdvice(fmt.Errorf("the message is too large for %s: encrypted, it is %d bytes; %s", c.relay(), c.size.posted, fits), advice)
	case v == verdict.RefusedForGood:
		return fmt.Errorf("%s refused the message (%s)", c.relay(), quote(answer))
	case v == verdict.RefusedForNow || client.Temporary(answer):
		return c.explainDelay(answer)
	case c.exitAdvice != "" && c.via == "" && answer.Status == http.StatusForbidden:
		return fmt.Errorf("%s has not taken the message: the answer (%s) may be from a proxy in front of it that refuses Tor; %s", c.relay(), quote(answer), c.exitAdvice)
	case c.passedOn:
		return fmt.Errorf("%s has not taken the message: your relay got %s, and does not say that this answer is the relay's own", c.relay(), quote(answer))
	}
	return fmt.Errorf("%s has not taken the message: the answer (%s) may be from a proxy in front of it, or from a login page", c.relay(), quote(answer))
}

// explainDelay is explain for a response that indicates a temporary failure.
func (c call) explainDelay(answer *client.Error) error {
	deliveryFailed := c.via != "" && answer.Status == http.StatusBadGateway
	switch {
	case deliveryFailed && answer.Message != "":
		return fmt.Errorf("%s cannot be reached by your relay: %s", c.theirs(), terminal.Line(answer.Message))
	case deliveryFailed:
		return fmt.Errorf("%s gives no reason (%s): it is down, or its delivery has failed and a tunnel has replaced its answer", c.relay(), quote(answer))
	case answer.Limit == "space": // its Retry-After only throttles clients, so it is not shown
		err := fmt.Errorf("%s has no room for the message until the recipient reads the mail that waits (429: mailbox full); a smaller one may fit", c.relay())
		return notice.WithAdvice(err, ", and its operator can raise ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES and ARCHON_DIDCOMM_MAX_TOTAL_BYTES")
	case c.passedOn && !answer.ByRelay && answer.Status == http.StatusTooManyRequests: // an older relay names no limit
		return fmt.Errorf("%s cannot take the message now (%s): it is busy, or the mailbox is full until the recipient reads the mail", c.relay(), quote(answer))
	case answer.RetryAfter > 0:
		return fmt.Errorf("%s cannot take the message now (%s), and asks to wait %v", c.relay(), quote(answer), answer.RetryAfter)
	}
	return fmt.Errorf("%s cannot take the message now (%s)", c.relay(), quote(answer))
}

// quote returns the status of a response and its reason.
func quote(answer *client.Error) string {
	if answer.Message == "" {
		return fmt.Sprint(answer.Status, " ", http.StatusText(answer.Status))
	}
	return fmt.Sprintf("%d: %s", answer.Status, terminal.Line(answer.Message))
}
