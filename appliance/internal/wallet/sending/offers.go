package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// usualWholeBytes is the size of a draft that a relay with its defaults takes in one envelope.
const usualWholeBytes = 2.9e6

// shape is the form in which the outbox keeps a draft.
type shape int

const (
	unfitting shape = iota // no relay takes it
	whole
	inParts
	sealed // encrypted for its sender, until a retry has the recipient's keys
)

// choice is what the recipient's relays have said about a new draft.
type choice struct {
	shape shape
	// held has an error if a post would be in vain: the draft is unfitting, or a relay is down.
	held try
}

// unfit is the error for a relay that cannot take a message by what it says at present.
type unfit struct{ error }

func (u unfit) Unwrap() error { return u.error }

func isUnfit(err error) bool {
	_, ok := errors.AsType[unfit](err)
	return ok
}

// shapeAt returns the shape in which a route takes the message now. It is the one rule for a new draft and for each try of
// a whole envelope: whole, unless the offer or a refusal rules that out, and otherwise in parts.
func (p *parcel) shapeAt(ctx context.Context, route did.Route) (shape, error) {
	r := p.relayOf(route)
	if r.takesWhole || !p.canSplit() || p.messageBytes() <= usualWholeBytes {
		return whole, nil
	}
	offer, err := p.offerOf(ctx, route)
	switch {
	case p.draft.isLarge():
	case err == nil:
		excess := cmp.Or(int64(len(p.envelope)), p.draft.leastEnvelope()) - offer.UploadLimit
		mayFitWithoutTimes := p.envelope != nil && excess <= maxTimesBytes
		r.takesWhole = excess <= 0 || (mayFitWithoutTimes && checkRoom(offer, route, p.messageBytes()) != nil)
	case isUnfit(err), errors.Is(err, transport.ErrSilent), p.isLastTry():
		r.takesWhole = true
	default: // an agent may fail every request but a post
		r.takesWhole = r.line.HasConnected() && r.line.Probe(ctx) != transport.Absent
	}
	if r.takesWhole {
		return whole, nil
	}
	if err == nil {
		err = p.chooseForParts(offer, route)
	}
	if err != nil {
		return unfitting, err
	}
	return inParts, nil
}

// chooseForParts makes a route the one for which new parts are made, unless it has no room for them.
func (p *parcel) chooseForParts(offer transport.Offer, route did.Route) error {
	err := checkRoom(offer, route, p.messageBytes())
	if err == nil {
		p.taker = p.relayOf(route)
	}
	return err
}

// choose asks the relays in order, once each, until one takes a new draft.
func (p *parcel) choose(ctx context.Context) (c choice) {
	once := p.letterSender
	once.Until = time.Time{}
	c.held = once.overRoutes(ctx, p.party.Routes, p.retrier.Silences, func(route did.Route) try {
		return timed(func() (err error) {
			c.shape, err = p.shapeAt(ctx, route)
			return err
		})
	})
	switch d := p.draft; {
	case c.held.err == nil:
	case !cli.IsTemporary(c.held.err) && ctx.Err() == nil:
		return choice{held: c.held}
	case d.isLarge():
		c.shape = inParts
	default:
		c.shape = whole
	}
	if c.shape != inParts {
		return c
	}
	if err := p.checkLetter(); err != nil {
		return choice{held: try{err: err}}
	}
	return c
}

// leastEnvelope returns a size that the draft's whole envelope exceeds. A file is encoded in base64 twice, and the text once.
func (d Draft) leastEnvelope() int64 { return d.fileBytes()*16/9 + int64(len(d.Text))*4/3 }

// relay is what one try knows of a route.
type relay struct {
	line       *transport.Line
	flight     flight
	offer      *transport.Offer // nil until the relay has given one
	takesWhole bool             // as far as the relay has shown before a post
	restarts   int              // how often its parts were too old, or lost
}

func (p *parcel) relayOf(route did.Route) *relay {
	if p.relays == nil {
		p.relays = map[string]*relay{}
	}
	if p.relays[route.URI] == nil {
		line := p.LineTo(route.URI)
		p.relays[route.URI] = &relay{line: line, flight: flight{line: line}}
	}
	return p.relays[route.URI]
}

// hangUp ends the connections to the relays.
func (p *parcel) hangUp() {
	for _, r := range p.relays {
		r.flight.stop()
		r.line.Close()
	}
}

// offerOf returns the offer of a route. Its error is unfit for a route without one, and temporary if the relay is down.
func (p *parcel) offerOf(ctx context.Context, route did.Route) (transport.Offer, error) {
	var none transport.Offer
	switch _, err := p.party.ID.Party(); {
	case err != nil:
		return none, withoutParts(errNeedsLookup)
	case hasMediator(route):
		return none, withoutParts(errors.New("the recipient's mediator passes on no parts"))
	case p.Via != "":
		return none, withoutParts(errVia)
	}
	r := p.relayOf(route)
	if r.offer != nil {
		return *r.offer, nil
	}
	offer, err := r.line.Offer(ctx, p.party.ID)
	switch {
	case errors.Is(err, transport.ErrNoOffer):
		return none, withoutParts(fmt.Errorf("%s takes no parts, because %w", relayAt(route), err))
	case errors.Is(err, cli.ErrNoTor) && p.Fallback != "" && p.messageBytes() <= MaxWholeBytes:
		return none, withoutParts(errFallback)
	case err == nil:
		r.offer = &offer
	}
	return offer, err
}

var (
	errNeedsLookup = errors.New("a DID that must be looked up has no form, and so gets no parts")
	errVia         = errors.New("files go in parts only without --via")
	errFallback    = errors.New("files go in parts only if Tor runs on this computer")
)

func withoutParts(why error) error {
	return unfit{fmt.Errorf("the message is too large for one envelope, which holds up to 16 MiB, and 2.9 MB at most relays; %w", why)}
}

func relayAt(route did.Route) string { return "the recipient's relay at " + terminal.Line(route.URI) }

// checkRoom returns an error unless a relay takes a message of this size in parts.
func checkRoom(o transport.Offer, route did.Route, bytes int64) error {
	limit := MessageLimit(o)
	if takesParts(o) && bytes <= limit {
		return nil
	}
	why := "; its operator can raise ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES and ARCHON_DIDCOMM_MAX_TOTAL_BYTES"
	switch {
	case o.Room == nil:
		why = ", because that relay is too old for files in parts"
	case *o.Room <= 0:
		why = ", because the recipient's delivery policy limits size or lifetime, and so allows no files in parts"
	case !takesParts(o):
		why = ", because its envelopes are too small for files in parts; its operator can raise ARCHON_DIDCOMM_UPLOAD_LIMIT"
	case limit == MaxDraftBytes:
		why = ", because no relay takes more"
	}
	err := fmt.Errorf("the message is too large for %s: it has %s, and the limit is %s%s", relayAt(route), roundedUp(bytes), cli.FileSize(limit), why)
	return unfit{sizeError{err, limit}}
}

// sizeError is the error for a message that has more bytes than a relay takes.
type sizeError struct {
	error
	limit int64
}

// LimitIn returns how many bytes the recipient's relay takes if err says that a message has more, and otherwise 0.
func LimitIn(err error) int64 {
	over, _ := errors.AsType[sizeError](err)
	return over.limit
}

// roundedUp returns the size of a message so that it never looks smaller than a limit that it exceeds.
func roundedUp(bytes int64) string { return cli.FileSize(bytes + 1e5 - 1) }

// maxPartAge returns how old the first part may be when the next envelope goes. Its recipient needs time to fetch them all,
// and keeps a part without a letter only for a week.
func maxPartAge(o transport.Offer) time.Duration {
	const day = 24 * time.Hour
	if o.Lifetime <= 0 || o.Lifetime/2 >= day.Seconds() {
		return day
	}
	return time.Duration(o.Lifetime / 2 * float64(time.Second))
}
