package transport

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// Sender posts envelopes to endpoints from DID documents.
type Sender struct {
	Network
	Identity *identity.Identity // authenticates to Via and Fallback; may be nil without them
	Own      []string           // the sender's relays, which may be at private addresses
	Via      string             // the relay that delivers all envelopes, or ""
	Fallback string             // the relay that delivers what needs Tor if this machine has none, or ""
	Private  bool               // allows all endpoints in the sender's network
	Tag      string             // labels each envelope; Via and Fallback cannot carry it, and must then be ""
	Persona  string             // the persona that the sender has put into each route, or ""
	Until    time.Time          // the deadline for retries; the first attempt always runs
	// Unwrapped is the size in bytes of the envelope before it was wrapped for mediators. The advice on size limits uses it to
	// allow for that overhead.
	Unwrapped int
	// OnFallback, if it is not nil, is called before Fallback learns of an envelope.
	OnFallback func()
	// Pause waits between two attempts. It returns early, with the cause, if ctx ends.
	Pause func(ctx context.Context, d time.Duration, why error) error
}

// Send posts an envelope once. Its error is one sentence, and is marked as temporary if a later call may succeed. The
// envelope may have arrived despite a temporary error. The error wraps a Failure, unless the endpoint is malformed or
// forbidden.
func (s Sender) Send(ctx context.Context, endpoint string, envelope []byte) error {
	return s.conclude(s.try(ctx, endpoint, envelope))
}

// conclude returns the error of a call, with any advice.
func (s Sender) conclude(c call) error {
	if c.err != nil && !errors.As(c.err, new(*client.Error)) && s.Via == "" && s.SuccessorOf(c.endpoint) != "" {
		return fmt.Errorf("%w; %s", c.result(), earlierDomainAdvice)
	}
	return c.result()
}

// Never is the wait after a failure that this command cannot expect to pass.
const Never time.Duration = math.MaxInt64

// WaitAfter returns how long a call that has failed with err must not be repeated.
func WaitAfter(err error) time.Duration {
	if !cli.IsTemporary(err) || errors.Is(err, cli.ErrNoTor) || LacksNode(err) {
		return Never
	}
	return FailureIn(err).Wait
}

// Retry calls round until it succeeds, with exponential backoff and at least the wait that it returns. The first round
// always runs, no other begins after s.Until, which a round may change, and the deadline interrupts none.
func (s *Sender) Retry(ctx context.Context, round func() (wait time.Duration, err error)) error {
	for backoff := time.Second; ; backoff = min(2*backoff, time.Minute) {
		least, err := round()
		if !cli.IsTemporary(err) || ctx.Err() != nil {
			return cli.Interrupted(ctx, err)
		}
		left, wait := time.Until(s.Until), backoff
		if backoff == time.Second { // shorten the first backoff, so that --retry 1 allows a retry
			wait = min(backoff, (left / 2).Round(time.Millisecond))
		}
		if wait = max(wait, least); wait >= left {
			return err
		}
		if err := s.Pause(ctx, wait, err); err != nil {
			return err
		}
	}
}

// newCall returns a call that has not been made yet.
func (s Sender) newCall(endpoint string, envelope []byte) call {
	c := call{endpoint: endpoint, size: messageSize{posted: int64(len(envelope)), unwrapped: int64(s.Unwrapped)}}
	if rule := s.RuleFor(endpoint); rule.NeedsTor(cli.HostOf(endpoint)) && !rule.Always {
		c.exitAdvice = rule.Advice()
	}
	return c
}

// try posts the envelope once.
func (s Sender) try(ctx context.Context, endpoint string, envelope []byte) call {
	c := s.newCall(endpoint, envelope)
	if s.Via != "" {
		return s.callVia(ctx, s.Via, c, envelope)
	}
	line := s.LineTo(endpoint)
	defer line.Close()
	c = line.post(ctx, c, envelope, new(headerTransport))
	if errors.Is(c.err, cli.ErrNoTor) && s.Fallback != "" {
		c.unsent = false
		return s.fallBack(ctx, c, envelope)
	}
	return c
}
