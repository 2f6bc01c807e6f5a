package transport

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/lazy"
)

// DeliverTimeout is longer than a relay's own timeout for an onion service.
const DeliverTimeout = 150 * time.Second

// passedOn matches the error with which a relay passes on the status of the relay that it has delivered to.
var passedOn = lazy.Regexp(`^delivery to \S+ failed: (\d{3})$`)

// Sender posts envelopes to endpoints from DID documents.
type Sender struct {
	Network
	Identity *identity.Identity // proves itself to Via and Fallback; may be nil without them
	Own      []string           // the sender's relays, which may be at private addresses
	Via      string             // the relay that delivers all envelopes, or ""
	Fallback string             // the relay that delivers to onion addresses if this machine has no Tor, or ""
	Private  bool               // allows all endpoints in the sender's network
	Patience time.Duration      // the sum of the pauses between tries
	// Unwrapped is the size of the recipient's own envelope, in bytes, if Send gets it inside forwards for mediators. Less
	// fits then.
	Unwrapped int
	// OnFallback, if it is not nil, is called before Fallback learns of an envelope.
	OnFallback func()
	// Pause waits between two tries. It returns early, with the cause, if ctx ends.
	Pause func(ctx context.Context, d time.Duration, why error) error
}

// Send posts an envelope, with the same bytes at each try. Its error is one sentence, and is marked as temporary if a
// later call may succeed. The envelope may then have arrived all the same.
func (s Sender) Send(ctx context.Context, endpoint string, envelope []byte) error {
	left := s.Patience
	for backoff := time.Second; ; backoff = min(2*backoff, time.Minute) {
		wait, err := s.try(ctx, endpoint, envelope)
		if err == nil || ctx.Err() != nil {
			return cli.Interrupted(ctx, err)
		}
		wait = max(wait, backoff)
		if cli.ExitCode(err) != cli.ExitLater || errors.Is(err, ErrNoTor) || wait > left {
			return err
		}
		if err := s.Pause(ctx, wait, err); err != nil {
			return err
		}
		left -= wait
	}
}

// try posts the envelope once. wait is how long the other side asks to wait before the next try.
func (s Sender) try(ctx context.Context, endpoint string, envelope []byte) (wait time.Duration, err error) {
	theirs := "the recipient's relay at " + terminal.Line(endpoint)
	size := messageSize{posted: int64(len(envelope)), unwrapped: int64(s.Unwrapped)}
	via := s.Via
	if via == "" {
		err = s.post(ctx, endpoint, envelope)
		if !errors.Is(err, ErrNoTor) || s.Fallback == "" {
			return explain(theirs, size, err)
		}
		if via = s.Fallback; s.OnFallback != nil {
			s.OnFallback()
		}
	}
	noTor := err
	err = s.deliver(ctx, via, endpoint, envelope)
	refused, answered := errors.AsType[*client.Error](err)
	if answered && refused.Status == http.StatusBadGateway {
		status := passedOn().FindStringSubmatch(refused.Message)
		if status != nil {
			n, _ := strconv.Atoi(status[1])
			return explainPassedOn(theirs, size, &client.Error{Status: n, RetryAfter: refused.RetryAfter, Limit: refused.Limit, LimitBytes: refused.LimitBytes})
		}
		if noTor == nil {
			return refused.RetryAfter, cli.Temporary(fmt.Errorf("%s cannot be reached by your relay: %s", theirs, terminal.Line(refused.Message)))
		}
	}
	if err != nil && noTor != nil && answered && refused.Status != http.StatusRequestEntityTooLarge {
		return 0, cli.Temporary(fmt.Errorf("%s cannot be reached: %w (your relay did not deliver either: %s)", theirs, noTor, terminal.Line(refused.Message)))
	}
	if err != nil && noTor != nil && !answered {
		return explain(theirs, size, noTor)
	}
	return explain("your relay at "+via, size, err)
}

func (s Sender) deliver(ctx context.Context, via, endpoint string, envelope []byte) error {
	relay, err := s.Relay(ctx, via)
	if err != nil {
		return err
	}
	defer relay.HTTP.CloseIdleConnections()
	relay.IdleTimeout = DeliverTimeout
	_, err = relay.Deliver(ctx, s.Identity, endpoint, envelope)
	return err
}

// explainPassedOn is like explain for a refusal of which the sender's relay has passed on only a part. An older relay
// does not tell a full mailbox from a spent budget.
func explainPassedOn(relay string, size messageSize, refused *client.Error) (wait time.Duration, _ error) {
	if refused.Status == http.StatusTooManyRequests && refused.Limit == "" {
		return refused.RetryAfter, cli.Temporary(fmt.Errorf("%s cannot take the message now (%s): it is busy, or the mailbox is full until the recipient reads the mail", relay, answer(refused)))
	}
	return explain(relay, size, refused)
}

// explain returns the error of a call to a relay as a sentence for the sender.
func explain(relay string, size messageSize, err error) (wait time.Duration, _ error) {
	refused, answered := errors.AsType[*client.Error](err)
	reason, isForbidden := errors.AsType[forbidden](err)
	switch {
	case err == nil:
		return 0, nil
	case reason == errRedirected:
		return 0, fmt.Errorf("%s did not take the message: %w", relay, reason)
	case isForbidden:
		return 0, fmt.Errorf("%s was not called, because %w", relay, reason)
	case IsUntrusted(err):
		return 0, fmt.Errorf("%s is not trusted: %w", relay, err)
	case !answered && client.Temporary(err):
		return 0, cli.Temporary(fmt.Errorf("%s cannot be reached: %w", relay, err))
	case !answered:
		return 0, fmt.Errorf("%s did not take the message: %w", relay, err)
	case refused.Status == http.StatusRequestEntityTooLarge:
		return 0, fmt.Errorf("the message is too large for %s: encrypted, it is %d bytes; %s", relay, size.posted, size.whatFits(refused))
	case !client.Temporary(err):
		return 0, fmt.Errorf("%s refused the message (%s)", relay, answer(refused))
	case refused.Limit == "space": // its Retry-After only keeps programs from trying too often
		return refused.RetryAfter, cli.Temporary(fmt.Errorf("%s has no room for the message until the recipient reads the mail that waits (429: mailbox full); "+
			"a smaller one may fit, and its operator can raise ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES", relay))
	case refused.RetryAfter > 0:
		return refused.RetryAfter, cli.Temporary(fmt.Errorf("%s cannot take the message now (%s), and asks to wait %v", relay, answer(refused), refused.RetryAfter))
	}
	return 0, cli.Temporary(fmt.Errorf("%s cannot take the message now (%s)", relay, answer(refused)))
}

// answer returns the status of a refusal and its reason.
func answer(refused *client.Error) string {
	if refused.Message == "" {
		return fmt.Sprint(refused.Status, " ", http.StatusText(refused.Status))
	}
	return fmt.Sprintf("%d: %s", refused.Status, terminal.Line(refused.Message))
}

// Sleep returns nil after d, or the cause of ctx if ctx ends earlier.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
