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
// later call may succeed. The envelope may then have arrived all the same. The error has a Refusal if a relay has answered.
func (s Sender) Send(ctx context.Context, endpoint string, envelope []byte) error {
	left := s.Patience
	for backoff := time.Second; ; backoff = min(2*backoff, time.Minute) {
		err := s.try(ctx, endpoint, envelope)
		if err == nil || ctx.Err() != nil {
			return cli.Interrupted(ctx, err)
		}
		refusal, _ := errors.AsType[Refusal](err)
		wait := max(refusal.Wait, backoff)
		if cli.ExitCode(err) != cli.ExitLater || errors.Is(err, ErrNoTor) || wait > left {
			return err
		}
		if err := s.Pause(ctx, wait, err); err != nil {
			return err
		}
		left -= wait
	}
}

// try posts the envelope once.
func (s Sender) try(ctx context.Context, endpoint string, envelope []byte) (err error) {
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
		if status := passedOn().FindStringSubmatch(refused.Message); status != nil {
			n, _ := strconv.Atoi(status[1])
			return explainPassedOn(theirs, size, n, refused)
		}
		if noTor == nil {
			return asRefusal(refused, cli.Temporary(fmt.Errorf("%s cannot be reached by your relay: %s", theirs, terminal.Line(refused.Message))))
		}
	}
	if err != nil && noTor != nil && answered && refused.Status != http.StatusRequestEntityTooLarge {
		return cli.Temporary(fmt.Errorf("%s cannot be reached: %w (your relay did not deliver either: %s)", theirs, noTor, terminal.Line(refused.Message)))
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
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Message != "" && refused.Status == http.StatusForbidden {
		refused.ByRelay = true // it has just given a challenge, and is closed to the sender
	}
	return err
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
