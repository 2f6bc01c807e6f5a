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
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// DeliverTimeout is longer than a relay's own timeout for an onion service.
const DeliverTimeout = 150 * time.Second

// passedOn matches the error in which the sender's relay reports the status that it got, whether from a relay or a proxy.
var passedOn = lazy.Regexp(fmt.Sprintf("^"+verdict.DeliveryFailed+"$", `\S+`, `(\d{3})`))

const errViaWithoutTor forbidden = "torsocks has asked for Tor, and a relay in your network would deliver without it"

// CheckVia returns an error if torsocks has asked for Tor, and the relay at via would call an endpoint on the Internet
// from the user's network. The relay of an onion-only identity is exempt, because it uses Tor itself.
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

// callVia has the sender's relay at via make the call c, and returns c with its outcome.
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

// fallBack retries through the sender's relay a call that failed because Tor is missing. Only the recipient's response can
// be a permanent refusal: if the sender's relay refuses, the letter can still go directly once Tor runs.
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

// recipientsAnswer extracts the recipient's response from the error of a delivery through the sender's relay. It returns
// nil if the error contains none.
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
