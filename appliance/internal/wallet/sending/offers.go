package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// Sizes in bytes.
const (
	// maxLetterBytes is the size of an envelope that passes a proxy with its defaults.
	maxLetterBytes = 1e6
	// usualWholeBytes is the size of a draft that a relay with its defaults takes in one envelope.
	usualWholeBytes = 2.9e6
	// smallFileBytes is the size below which a file is not worth a post of its own.
	smallFileBytes = partBytes / 4
)

// shape is the form in which the outbox keeps a draft.
type shape int

const (
	unfitting shape = iota // no relay takes it
	whole
	inParts
	sealed // encrypted for its sender, until its first post
)

// choice is what the recipient's relays have said about a draft.
type choice struct {
	shape     shape
	fitsWhole bool // the relay also takes it in one envelope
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

// choose asks the relays in order, until one takes the draft. A sealed draft is opened only once a relay has answered.
func (p *parcel) choose(ctx context.Context) (c choice) {
	isSmall := p.draft.isSmall()
	if p.isSealed {
		isSmall = p.letter.Size <= maxLetterBytes
	}
	if isSmall {
		return choice{shape: whole}
	}
	held := p.overRoutes(ctx, func(r *relay) try {
		return timed(func() (err error) {
			if c, err = p.choiceAt(ctx, r); err == nil {
				p.taker = r
			}
			return err
		})
	})
	c.held = held
	return c
}

// choiceAt returns the shape in which a route takes the draft. Files go in raw parts wherever the offer allows that. Without
// raw parts the recipient may have another wallet, so they go in parts only if one envelope cannot hold them.
func (p *parcel) choiceAt(ctx context.Context, r *relay) (choice, error) {
	offer, err := p.offerOf(ctx, r)
	if err != nil {
		isLastTry := p.letter.IsOpen() && p.letter.IsExpired()
		hasNoOffer := isUnfit(err) || errors.Is(err, transport.ErrSilent) || isLastTry
		isThere := func() bool { return r.line.HasConnected() && r.line.Probe(ctx) != transport.Absent } // an agent may fail every request but a post
		switch {
		case p.draft.isLarge() && isUnfit(err):
			err = withoutParts(err)
		case p.draft.isLarge():
		case hasNoOffer || isThere():
			return choice{shape: whole}, nil
		}
		return choice{}, err
	}
	if err := p.loadDraft(); err != nil {
		return choice{}, err
	}
	d := p.draft
	fitsWhole := !d.isLarge() && d.leastEnvelope() <= offer.UploadLimit
	prefersWhole := fitsWhole && !offer.RawParts
	if prefersWhole || d.isSmall() {
		return choice{shape: whole}, nil
	}
	err = cmp.Or(checkRoom(offer, r, d.Bytes()), p.keepSmallFiles())
	count, bytes := d.inParts()
	isBadInParts := err != nil || bytes < int64(count)*smallFileBytes
	switch {
	case fitsWhole && isBadInParts:
		return choice{shape: whole}, nil
	case err != nil:
		return choice{}, err
	}
	return choice{shape: inParts, fitsWhole: fitsWhole}, nil
}

// isSmall reports whether the draft goes whole at every relay, because it has no files or passes a proxy with its defaults.
func (d Draft) isSmall() bool {
	const headers, eachFile = 4000, 300 // generous sizes, in bytes
	return d.fileBytes() == 0 || d.leastEnvelope()+headers+eachFile*int64(len(d.files)) <= maxLetterBytes
}

// leastEnvelope returns a size that the draft's whole envelope exceeds. A file is encoded in base64 twice, and the text once.
func (d Draft) leastEnvelope() int64 { return d.fileBytes()*16/9 + int64(len(d.Text))*4/3 }

// offerOf returns the offer of a route. Its error is unfit for a route without one, and temporary if the relay is down.
func (p *parcel) offerOf(ctx context.Context, r *relay) (transport.Offer, error) {
	var none transport.Offer
	switch _, err := p.party.ID.Party(); {
	case err != nil:
		return none, unfit{errNeedsLookup}
	case hasMediator(r.Route):
		return none, unfit{errors.New("the recipient's mediator passes on no parts")}
	case p.Via != "":
		return none, unfit{errVia}
	case r.offer != nil:
		return *r.offer, nil
	}
	offer, err := r.line.Offer(ctx, p.party.ID)
	switch {
	case errors.Is(err, transport.ErrNoOffer):
		return none, unfit{fmt.Errorf("%s takes no parts, because %w", relayAt(r), err)}
	case errors.Is(err, cli.ErrNoTor) && p.Fallback != "" && !p.draft.isLarge() && p.letter.Upload == nil:
		return none, unfit{errFallback}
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

func relayAt(r *relay) string { return "the recipient's relay at " + terminal.Line(r.URI) }

// checkRoom returns an error unless a relay takes a message of this size in parts.
func checkRoom(o transport.Offer, r *relay, bytes int64) error {
	limit := MessageLimit(o)
	if takesParts(o) && bytes <= limit {
		return nil
	}
	why, advice := "", "; its operator can raise ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES and ARCHON_DIDCOMM_MAX_TOTAL_BYTES"
	switch {
	case o.Room == nil:
		why, advice = ", because that relay is too old for files in parts", ""
	case *o.Room <= 0:
		why, advice = ", because the recipient's delivery policy limits size or lifetime, and so allows no files in parts", ""
	case !takesParts(o):
		why, advice = ", because its envelopes are too small for files in parts", "; its operator can raise ARCHON_DIDCOMM_UPLOAD_LIMIT"
	case limit == MaxDraftBytes:
		why, advice = ", because no relay takes more", ""
	}
	err := fmt.Errorf("the message is too large for %s: it has %s, and the limit is %s%s", relayAt(r), roundedUp(bytes), cli.FileSize(limit), why)
	return unfit{sizeError{notice.WithAdvice(err, advice), limit}}
}

// sizeError is the error for a message that has more bytes than a relay takes.
type sizeError struct {
	error
	limit int64
}

func (s sizeError) Unwrap() error { return s.error }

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
