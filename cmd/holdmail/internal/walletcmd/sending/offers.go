package sending

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
)

// usualWholeBytes is the size of a draft that a relay with its defaults takes in one envelope.
const usualWholeBytes = 2.9e6

// briefOutage is how long a sealed draft waits before a failed query counts as possibly permanent.
const briefOutage = time.Minute

// shape is the form in which the outbox keeps a draft.
type shape int

const (
	unfitting shape = iota // no relay takes it
	whole
	inParts
	sealed // encrypted for its sender, until a retry knows more
)

// choice is what the recipient's relays have said about a draft.
type choice struct {
	shape shape
	// held has an error if a post would be in vain: the draft is unfitting, or a relay is down.
	held try
	// isBlind means that the draft is whole only for lack of an offer, which the relay may give later.
	isBlind    bool
	wasRefused bool // the argument of choose
}

// unfit is the error for a relay that cannot take a message by what it says at present.
type unfit struct{ error }

func (u unfit) Unwrap() error { return u.error }

func isUnfit(err error) bool {
	_, ok := errors.AsType[unfit](err)
	return ok
}

// choose asks the relays in order, once each, until one takes the draft. wasRefused means that its whole envelope was too large.
func (p *parcel) choose(ctx context.Context, wasRefused bool) choice {
	d, c := p.draft, choice{wasRefused: wasRefused}
	fitsUsually := d.Bytes() <= usualWholeBytes && !wasRefused
	if d.fileBytes() == 0 || fitsUsually {
		return choice{shape: whole}
	}
	mayBeWhole := !d.isLarge() && !wasRefused
	once := p.letterSender
	once.Until = time.Time{}
	c.held = once.overRoutes(ctx, p.party.Routes, p.retrier.Silences, func(route did.Route) try {
		return timed(func() error {
			offer, err := p.offerOf(ctx, route)
			if errors.Is(err, cli.ErrNoTor) && p.Fallback != "" && !d.isLarge() {
				err = withoutParts(errFallback)
			}
			lacksOffer := isUnfit(err) || errors.Is(err, transport.ErrSilent)
			if mayBeWhole && p.needsProbe(route, err) {
				if away := p.relayOf(route).line.Probe(ctx); away != nil {
					return away
				}
				lacksOffer = true
			}
			fitsOffer := err == nil && d.leastEnvelope() <= offer.UploadLimit
			switch {
			case mayBeWhole && (lacksOffer || fitsOffer):
				c.shape, c.isBlind = whole, errors.Is(err, transport.ErrNoOffer)
				return nil
			case err != nil:
				return err
			}
			c.shape = inParts
			return checkRoom(offer, route, d.Bytes())
		})
	})
	switch {
	case c.held.err == nil:
	case !cli.IsTemporary(c.held.err) && ctx.Err() == nil:
		return choice{held: c.held}
	case d.Bytes() > MaxDraftBytes:
		return choice{held: try{err: fmt.Errorf("the message is too large: it has %s, and no relay takes more than %s", roundedUp(d.Bytes()), cli.FileSize(MaxDraftBytes))}}
	case d.isLarge():
		c.shape = inParts
	case p.mayWaitSealed:
		c.shape = sealed
	default:
		c.shape, c.isBlind = whole, true
	}
	if c.shape != inParts {
		return c
	}
	if err := p.checkLetter(); err != nil {
		return choice{held: try{err: err}}
	}
	return c
}

// needsProbe reports whether the failed query of a sealed draft leaves open if the relay is there. A proxy may answer in
// place of a relay that is off, and an agent may fail every request but a post.
func (p *parcel) needsProbe(route did.Route, err error) bool {
	if !p.letter.Draft || !p.mayWaitSealed {
		return false
	}
	if errors.Is(err, transport.ErrNoOffer) {
		return p.letter.Resealed
	}
	hasFailed := cli.IsTemporary(err) && !errors.Is(err, transport.ErrSilent)
	return hasFailed && p.relayOf(route).line.HasConnected() && time.Since(p.letter.Since) > briefOutage
}

// keepAsking repeats choose while a relay is down, for as long as --retry allows. A draft that is then still whole is
// posted all the same.
func (p *parcel) keepAsking(ctx context.Context, c choice) choice {
	c.held.err = p.retryAfter(ctx, c.held.err, func() error {
		c = p.choose(ctx, c.wasRefused)
		return c.held.err
	})
	if c.shape == whole {
		c.held = try{}
	}
	return c
}

// leastEnvelope returns a size that the draft's whole envelope exceeds. A file is encoded in base64 twice, and the text once.
func (d Draft) leastEnvelope() int64 { return d.fileBytes()*16/9 + int64(len(d.Text))*4/3 }

// relay is what one try knows of a route.
type relay struct {
	line     *transport.Line
	offer    *transport.Offer // nil until the relay has given one
	restarts int              // how often its parts were too old
}

func (p *parcel) relayOf(route did.Route) *relay {
	if p.relays == nil {
		p.relays = map[string]*relay{}
	}
	if p.relays[route.URI] == nil {
		p.relays[route.URI] = &relay{line: p.LineTo(route.URI)}
	}
	return p.relays[route.URI]
}

// hangUp ends the connections to the relays.
func (p *parcel) hangUp() {
	for _, r := range p.relays {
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
	if errors.Is(err, transport.ErrNoOffer) {
		return none, withoutParts(fmt.Errorf("%s takes no parts, because %w", relayAt(route), err))
	}
	if err == nil {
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

// checkRoom returns an error unless a relay takes a message of this size in parts. The form's transfer.js has the same rule.
func checkRoom(o transport.Offer, route did.Route, bytes int64) error {
	const leastCapacity = partBytes + 2000 // a part has the name of its file twice
	limit := min(float64(o.UploadLimit)*9/16-2*float64(len(o.KeyID))-600, MaxWholeBytes)
	var why string
	switch {
	case o.Room == nil:
		why = "that relay is too old for files in parts"
	case *o.Room <= 0:
		why = "the recipient's delivery policy limits size or lifetime, and so allows no files in parts"
	case limit < leastCapacity:
		why = "its envelopes are too small for files in parts; its operator can raise ARCHON_DIDCOMM_UPLOAD_LIMIT"
	case *o.Room*0.55 >= MaxDraftBytes:
		limit, why = MaxDraftBytes, "no relay takes more"
	default:
		limit, why = max(limit, *o.Room*0.55), "it has no more room for one sender; its operator can raise ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES and ARCHON_DIDCOMM_MAX_TOTAL_BYTES"
	}
	takesParts := o.Room != nil && *o.Room > 0 && limit >= leastCapacity
	if takesParts && float64(bytes) <= limit {
		return nil
	}
	return unfit{fmt.Errorf("the message is too large for %s: it has %s, and the limit is %s, because %s",
		relayAt(route), roundedUp(bytes), cli.FileSize(int64(max(limit, 0))), why)}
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
