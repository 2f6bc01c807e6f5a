package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/lazy"
)

// DeliverTimeout is longer than a relay's own timeout for an onion service.
const DeliverTimeout = 150 * time.Second

// passedOn matches the error with which a relay passes on the status that it has got, whoever has answered.
var passedOn = lazy.Regexp(fmt.Sprintf("^"+client.DeliveryFailed+"$", `\S+`, `(\d{3})`))

const errViaWithoutTor forbidden = "torsocks has asked for Tor, and a relay in your network would deliver without it"

// CheckVia returns an error if torsocks has asked for Tor, and the relay at via would call an endpoint on the Internet from
// the user's network. The relay of an identity with only an onion address hides itself.
func (n Network) CheckVia(ctx context.Context, via, endpoint string) error {
	if !n.rule().Torsocks || n.onlyOnion && !n.settings.ShowIP || cli.IsOnion(endpoint) {
		return nil
	}
	isInside := func(address string) bool {
		return !outgoing.Dialer{Rule: n.rule()}.TakesTor(ctx, net.JoinHostPort(cli.HostOf(address), "443")) || n.IsHere(ctx, address)
	}
	if isInside(via) && !isInside(endpoint) {
		return errViaWithoutTor
	}
	return nil
}

// callVia has the sender's relay at via make the call c, and returns the call with its end.
func (s Sender) callVia(ctx context.Context, via string, c call, envelope []byte) call {
	c.err = s.deliver(ctx, via, c.endpoint, envelope)
	if theirs := recipientsAnswer(c.err); theirs != nil {
		c.err = theirs
		c.passedOn = true
	} else {
		c.via = via
	}
	return c
}

// fallBack has the sender's relay repeat a call that has failed for lack of Tor. That relay is one way of two, so only
// the recipient's answer counts as a relay's word: the letter can still go once Tor runs.
func (s Sender) fallBack(ctx context.Context, direct call, envelope []byte) call {
	if s.OnFallback != nil {
		s.OnFallback()
	}
	c := s.callVia(ctx, s.Fallback, direct, envelope)
	if c.err == nil || c.passedOn {
		return c
	}
	if errors.Is(c.err, cli.ErrNoTor) { // the sender's relay has an onion address too
		return direct
	}
	if answer, ok := errors.AsType[*client.Error](c.err); ok && isTooLarge(answer) {
		answer.ByRelay = false
		return c
	}
	direct.err = fmt.Errorf("%w (your relay did not deliver either: %v)", direct.err, c.result())
	return direct
}

func (s Sender) deliver(ctx context.Context, via, endpoint string, envelope []byte) error {
	if err := s.CheckVia(ctx, via, endpoint); err != nil {
		return err
	}
	relay, err := s.Relay(ctx, via)
	if err != nil {
		return err
	}
	defer relay.HTTP.CloseIdleConnections()
	relay.IdleTimeout = DeliverTimeout
	_, err = relay.Deliver(ctx, s.Identity, endpoint, envelope)
	return err
}

// recipientsAnswer returns what the recipient's endpoint has answered, as far as the error of a delivery tells, or nil.
func recipientsAnswer(err error) *client.Error {
	own, ok := errors.AsType[*client.Error](err)
	if !ok {
		return nil
	}
	if own.Status != http.StatusBadGateway {
		if own.RefusedWith == 0 {
			return nil
		}
		return own // the sender's relay is the recipient's too
	}
	theirs := &client.Error{Status: own.RefusedWith, RetryAfter: own.RetryAfter, Limit: own.Limit, LimitBytes: own.LimitBytes}
	theirs.ByRelay = own.RefusedWith != 0 || own.Limit != "" // only a relay names a limit
	if theirs.Status != 0 {
		return theirs
	}
	status := passedOn().FindStringSubmatch(own.Message)
	if status == nil {
		return nil
	}
	theirs.Status, _ = strconv.Atoi(status[1]) // it has three digits
	return theirs
}
