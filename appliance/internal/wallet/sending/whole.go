package sending

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// postWhole posts the whole envelope to the recipient's routes until one accepts it, or has room for it in parts. In that
// case next is inParts.
func (p *parcel) postWhole(ctx context.Context) (t try, next shape) {
	c := p.letterSender
	c.Unwrapped = len(p.envelope)
	send := c.routeSender(p.party.ID, p.envelope)
	t = c.overRoutes(ctx, p.party.Routes, p.retrier.Silences, func(route did.Route) try {
		return timed(func() (err error) {
			next, err = p.tryRoute(ctx, route, func() error {
				if r := p.relayOf(route); r.offer != nil && c.goesStraightTo(route) { // it knows the content coding
					return r.line.Send(ctx, p.envelope)
				}
				return send(ctx, route)
			})
			return err
		})
	})
	return t, next
}

// tryRoute returns whole if the route has stored the envelope, and inParts if the message is to go there in parts.
func (p *parcel) tryRoute(ctx context.Context, route did.Route, send func() error) (shape, error) {
	if s, err := p.shapeAt(ctx, route); s != whole {
		return s, err
	}
	refusal := p.sendOrProbe(ctx, route, send)
	if !transport.FailureIn(refusal).TooLarge || !p.canSplit() {
		return whole, refusal
	}
	if err := p.checkPartsAfter(ctx, route, refusal); err != nil {
		return unfitting, err
	}
	return inParts, nil
}

func (c letterSender) goesStraightTo(route did.Route) bool { return c.Via == "" && !hasMediator(route) }

// sendOrProbe posts the envelope. Some proxies end a request above their size limit with a 502 or a reset, as in an
// outage. It counts as a refusal of the size if that happens twice, and the relay answers an empty post after each.
func (p *parcel) sendOrProbe(ctx context.Context, route did.Route, send func() error) (err error) {
	for range 2 {
		err = send()
		failure := transport.FailureIn(err)
		isCut := failure.MayHaveArrived && failure.Verdict == verdict.NoWord && len(p.envelope) > maxLetterBytes
		if !isCut || !p.goesStraightTo(route) || p.relayOf(route).line.Probe(ctx) != transport.Present {
			return err
		}
	}
	return transport.AsTooLarge(err)
}

// checkPartsAfter returns nil if a route that has refused the whole envelope has room for parts. Otherwise it returns the
// refusal, or a temporary error if the relay has not shown what it takes.
func (p *parcel) checkPartsAfter(ctx context.Context, route did.Route, refusal error) error {
	offer, err := p.offerOf(ctx, route)
	if err == nil {
		err = p.chooseForParts(offer, route)
	}
	// Other servers than holdmail answer the query with an error page for good.
	isForeign := transport.FailureIn(err).Doubtful && !transport.FailureIn(refusal).NamesLimit
	if err == nil || (cli.IsTemporary(err) && !isForeign) {
		return err
	}
	for _, remedy := range []error{errVia, errFallback} { // the refusal itself names any other limit
		if errors.Is(err, remedy) {
			return fmt.Errorf("%w; %v", refusal, remedy)
		}
	}
	return refusal
}

// canSplit reports whether the message has files that this command can move into parts.
func (p *parcel) canSplit() bool { return p.letter.Whole != nil || p.draft.fileBytes() > 0 }

// split replaces the whole envelope with a letter in parts. That names the envelope, which may have arrived unconfirmed,
// so that a reader with both shows the message once.
func (p *parcel) split(ctx context.Context) error {
	if err := p.loadDraft(); err != nil {
		return err
	}
	p.draft.id, p.draft.earlier = cmp.Or(p.draft.id, p.letter.MessageID), p.envelope
	if err := p.checkLetter(); err != nil {
		return err
	}
	return p.repack(ctx, inParts)
}

// repackWithoutTimes replaces the whole envelope if it is refused for good, and may fit without the times of its files. It
// reports whether it has done so.
func (p *parcel) repackWithoutTimes(ctx context.Context, refusal error) bool {
	f := transport.FailureIn(refusal)
	isNearMiss := f.TooLarge && !cli.IsTemporary(refusal) && f.Excess <= maxTimesBytes
	if !isNearMiss || p.loadDraft() != nil {
		return false
	}
	if times := p.draft.countTimes(); times == 0 || f.Excess > times*timeBytes {
		return false
	}
	p.draft.removeTimes()
	return p.repack(ctx, whole) == nil
}

// loadDraft takes the draft from a whole envelope that an earlier command has made.
func (p *parcel) loadDraft() error {
	if p.isPacked || p.letter.Whole == nil {
		return nil
	}
	m, err := p.reopen()
	if err != nil {
		return fmt.Errorf("it cannot be opened in the outbox: %w", err)
	}
	p.draft = draftOf(m)
	return nil
}

// wholeWith returns what reopen needs of the draft's envelope. It returns nil if the envelope has no files inside, or if
// the sender has no key. The outbox then has nothing with which the envelope could be opened.
func (p *parcel) wholeWith(key didcrypt.ContentKey) *outbox.Whole {
	if key == nil || p.draft.fileBytes() == 0 {
		return nil
	}
	sealedKey := p.sealKey(key)
	if sealedKey == nil {
		return nil
	}
	return &outbox.Whole{Bytes: p.draft.Bytes(), Key: sealedKey}
}

// sealKey encrypts a content key for the sender, or returns nil if the sender has no key.
func (p *parcel) sealKey(key didcrypt.ContentKey) []byte {
	sealed, err := p.seal(Draft{Text: base64.StdEncoding.EncodeToString(key)})
	if err != nil {
		return nil
	}
	return sealed
}

// unsealKey is the reverse of sealKey.
func (p *parcel) unsealKey(sealed []byte) (didcrypt.ContentKey, error) {
	if p.Identity == nil {
		return nil, errNoSender
	}
	d, err := p.unseal(sealed)
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(d.Text)
}

// reopen returns the message in the whole envelope.
func (p *parcel) reopen() (didcrypt.Message, error) {
	key, err := p.unsealKey(p.letter.Whole.Key)
	if err != nil {
		return didcrypt.Message{}, err
	}
	return didcrypt.Reopen(p.envelope, key)
}
