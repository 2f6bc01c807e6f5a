package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// relay is what a parcel knows of a route.
type relay struct {
	did.Route
	line   *transport.Line
	flight flight
	offer  *transport.Offer // nil until the relay has given one

	last     try       // the last call, if it has failed
	failed   time.Time // when that was
	restarts int       // how often its parts were too old, or lost
}

func (p *parcel) relayOf(route did.Route) *relay {
	i := slices.IndexFunc(p.relays, func(r *relay) bool { return reflect.DeepEqual(r.Route, route) })
	if i >= 0 {
		return p.relays[i]
	}
	line := p.LineTo(route.URI)
	r := &relay{Route: route, line: line, flight: flight{line: line}}
	p.relays = append(p.relays, r)
	return r
}

// hangUp ends the connections to the relays.
func (p *parcel) hangUp() {
	for _, r := range p.relays {
		r.line.Close()
	}
}

// waitLeft returns how long the relay must not be called yet.
func (r *relay) waitLeft() time.Duration { return max(0, r.last.wait-time.Since(r.failed)) }

// timed returns the outcome of a call.
func timed(call func() error) try {
	start := time.Now()
	err := call()
	return try{err: err, delay: time.Since(start), wait: transport.WaitAfter(err)}
}

// routes returns the recipient's routes. The first is the one that has most parts, or else the one that has decided the shape.
func (p *parcel) routes() []did.Route {
	rank := func(route did.Route) int {
		if p.letter.Upload.HasBegun() {
			return p.letter.Upload.Progress[route.URI].Parts
		}
		if p.relayOf(route) == p.taker {
			return 1
		}
		return 0
	}
	routes := slices.Clone(p.party.Routes)
	slices.SortStableFunc(routes, func(a, b did.Route) int { return cmp.Compare(rank(b), rank(a)) })
	return p.retrier.Silences.Order(routes)
}

// overRoutes calls the routes until one succeeds, except those that an earlier call has ruled out for now. If all fail, the
// result has the error with the highest retryRank, so that one route's refusal does not end a letter that another may still accept.
func (p *parcel) overRoutes(ctx context.Context, call func(*relay) try) try {
	t := try{wait: transport.Never}
	var errs []error
	for _, route := range p.routes() {
		r := p.relayOf(route)
		if r.waitLeft() == 0 {
			latest := call(r)
			p.retrier.Silences.Note(route.URI, latest.err, latest.delay)
			if latest.err == nil || ctx.Err() != nil {
				return try{err: cli.Interrupted(ctx, latest.err)}
			}
			r.last, r.failed, t.delay = latest, time.Now(), t.delay+latest.delay
		}
		failure := transport.FailureIn(r.last.err)
		t.wait = min(t.wait, r.waitLeft().Round(time.Second))
		t.tooLarge, t.doubtful = t.tooLarge || failure.TooLarge, t.doubtful || failure.Doubtful
		errs = append(errs, r.last.err)
	}
	t.err = slices.MaxFunc(errs, func(a, b error) int { return cmp.Compare(retryRank(a), retryRank(b)) })
	t.doubtful = t.doubtful || isUnfit(t.err)
	t.err = withOtherReasons(t.err, errs)
	return t
}

// withOtherReasons appends the error texts of the other routes to err. It does not wrap them, so only err decides the
// verdict. A proxy outage is mentioned once.
func withOtherReasons(err error, others []error) error {
	for _, other := range others {
		sameOutage := cli.ProxyOutage(err) != nil && cli.ProxyOutage(other) != nil
		if !sameOutage && !strings.Contains(err.Error(), other.Error()) {
			err = fmt.Errorf("%w; %v", err, other)
		}
	}
	return err
}

// retryRank ranks the failure of a route: the higher it is, the likelier is a later success.
func retryRank(err error) int {
	failure, wasCalled := errors.AsType[transport.Failure](err)
	switch {
	case failure.Verdict == verdict.RefusedForNow:
		return 4
	case cli.IsTemporary(err):
		return 3
	case wasCalled && failure.Verdict != verdict.RefusedForGood, isUnfit(err):
		return 2
	case wasCalled:
		return 1
	}
	return 0
}
