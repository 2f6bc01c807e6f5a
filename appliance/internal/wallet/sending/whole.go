package sending

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// postWhole posts the whole envelope to the recipient's routes until one accepts it. If one refuses its size, next is the
// shape that the draft should get instead, also if a later route fails.
func (p *parcel) postWhole(ctx context.Context) (t try, next shape) {
	next = whole
	t = p.overRoutes(ctx, func(r *relay) try {
		return timed(func() error {
			err := p.sendOrProbe(ctx, r)
			if err == nil || !p.canReshape() {
				next = whole
			} else if transport.FailureIn(err).TooLarge {
				var other shape
				if other, err = p.shapeAfter(ctx, r, err); other != whole {
					next = other
				}
			}
			return err
		})
	})
	return t, next
}

func (p *parcel) goesStraightTo(r *relay) bool { return p.Via == "" && !hasMediator(r.Route) }

// sendOrProbe posts the envelope. Some proxies end a request above their size limit with a 502 or a reset, as in an
// outage. The letter counts as too large if that happens twice, and the relay answers an empty post after each.
func (p *parcel) sendOrProbe(ctx context.Context, r *relay) (err error) {
	for range 2 {
		err = p.postMessage(ctx, func(ctx context.Context) error { return p.sendTo(ctx, r) })
		failure := transport.FailureIn(err)
		isCut := failure.MayHaveArrived && failure.Verdict == verdict.NoWord && len(p.envelope) > maxLetterBytes
		if !isCut || !p.goesStraightTo(r) || r.line.Probe(ctx) != transport.Present {
			return err
		}
	}
	if r.offer != nil && !r.offer.RawParts && p.draft.fileBytes() > 0 {
		return notice.WithAdvice(transport.AsTooLarge(err), "; or cancel it, and send it again once the recipient has run holdmail read")
	}
	return transport.AsTooLarge(err)
}

// sendTo posts the envelope on a route, and wraps it for any mediators.
func (p *parcel) sendTo(ctx context.Context, r *relay) error {
	if r.offer != nil && p.goesStraightTo(r) { // the line knows the content coding
		return r.line.Send(ctx, p.envelope)
	}
	endpoint, wrapped, err := didcrypt.Wrap(p.envelope, p.party.ID, r.Route, p.lookup)
	if err != nil {
		return lookupError(err)
	}
	sender := p.Sender
	sender.Unwrapped = len(p.envelope)
	return sender.Send(ctx, endpoint, wrapped)
}

// shapeAfter returns the shape for a draft that a route has refused whole, and an error unless that is inParts. The draft
// waits sealed if the relay has not shown what it takes.
func (p *parcel) shapeAfter(ctx context.Context, r *relay, refusal error) (shape, error) {
	offer, err := p.offerOf(ctx, r)
	// Other servers than holdmail answer the query with an error page for good.
	isForeign := transport.FailureIn(err).Doubtful && transport.FailureIn(refusal).Verdict != verdict.RefusedForGood
	switch {
	case err == nil && checkRoom(offer, r, p.draft.Bytes()) == nil:
		p.taker = r
		return inParts, nil
	case cli.IsTemporary(err) && !isForeign && p.hasKey():
		return sealed, err
	}
	for _, remedy := range []error{errVia, errFallback} { // the refusal itself names any other limit
		if errors.Is(err, remedy) {
			return whole, fmt.Errorf("%w; %v", refusal, remedy)
		}
	}
	return whole, refusal
}
