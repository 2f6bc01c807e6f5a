package parcel

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage/table"
)

// Arrival is an envelope that has arrived, and what is to happen to it.
type Arrival struct {
	openpayload.Envelope
	Box    string
	DID    string // of the recipient, if To has an alias
	Upload *Upload
	// CopyFor is the shelf for which another relay has sent the envelope, or "". Such an envelope is a repeat only if the
	// parcel was on that shelf. The other relay may be this one under another name, and then gives up its own copy.
	CopyFor openpayload.Shelf
	Route   Route // for a set, the route of the last chunk counts
	Refusal error // if not nil, only a repeat is accepted
}

// Route says where a parcel goes once it is complete.
type Route struct {
	TTL     time.Duration // from the arrival of the first envelope
	Shelves []openpayload.Shelf
	Note    []byte // for the outbox; nil if no other relay gets the parcel

	Shortened  bool                // the sender has chosen the TTL, or the parcel is the copy of another relay
	Routed     bool                // the note ends only when a cache has the parcel
	DeadLetter []byte              // note that says why the parcel goes into the cache, if its policy wants otherwise
	Unlisted   []openpayload.Shelf // see Store.HasUnlisted
}

// isLive reports whether the route leads nowhere, because the recipient has the envelope already.
func (r Route) isLive() bool { return r.Shelves == nil && r.Note == nil }

// Receipt says what became of an envelope.
type Receipt struct {
	Code      openpayload.Code
	Expires   time.Time
	Shelves   []openpayload.Shelf // on which the parcel is or was
	Delivered bool                // by this call

	Outbox string                         // id of its note, while it is in the outbox
	Copies map[openpayload.Shelf][]string // URLs of other relays that have taken it for such a shelf
}

// overdueError names a parcel that must be swept before an envelope can be added.
type overdueError string

func (overdueError) Error() string { return "an older parcel is not swept yet" }

// Add keeps an envelope, and delivers its parcel if the parcel is complete. Once it returns nil, this survives a crash. A
// repeat with the same bytes changes nothing. Conflicts and caps give an *openpayload.Refusal.
func (s *Store) Add(ctx context.Context, a Arrival) (r Receipt, err error) {
	for {
		now, err := s.Table.Now(ctx)
		if err != nil {
			return r, err
		}
		err = s.Table.Update(ctx, func(tx *table.Tx) (err error) {
			r, err = s.add(tx, a, now)
			return err
		})
		if r.Delivered && a.Route.isLive() {
			s.wakeSweeper()
		}
		if err == nil && r.Delivered && slices.Contains(a.Route.Shelves, openpayload.Archive) && !slices.Contains(r.Shelves, openpayload.Archive) {
			s.skipped(a.Box, nil)
		}
		overdue, ok := errors.AsType[overdueError](err)
		if !ok {
			return r, explain(err)
		}
		if err := s.sweepParcel(ctx, string(overdue)); err != nil {
			return r, err
		}
	}
}

func (s *Store) add(tx *table.Tx, a Arrival, now time.Duration) (Receipt, error) {
	p, known, err := s.find(tx, a, now)
	switch {
	case err != nil:
		return Receipt{}, err
	case p.isDelivered(a, now), known.Body.Size > 0 && p.Held < p.Total:
		return p.receipt(a, now), nil
	case a.Refusal != nil:
		return Receipt{}, a.Refusal
	}
	if known.Body.Size == 0 {
		if err := s.attach(tx, p, known, a); err != nil {
			return Receipt{}, err
		}
	}
	if p.Held < p.Total {
		s.stage(tx, p, a.Upload.Size()+heldBytes, now)
	} else {
		s.deliver(tx, p, a, now)
	}
	p.save(tx)
	r := p.receipt(a, now)
	r.Delivered = p.Held == p.Total
	return r, nil
}

// find returns the parcel of an envelope, which may be new, and its part, which is zero if it is new.
func (s *Store) find(tx *table.Tx, a Arrival, now time.Duration) (p *parcel, known part, err error) {
	at := placeOf(a.Box, a.Envelope)
	p = new(parcel)
	if !tx.Get(parcelRows+at.Parcel, p) {
		p = &parcel{
			Heading: a.Heading, DID: a.DID, Name: at.Parcel, Received: s.Now().UTC(), Began: now, Expires: now + a.Route.TTL,
			Shelves: map[openpayload.Shelf]shelved{},
		}
	} else if now >= p.Due {
		return nil, known, overdueError(p.Name)
	}
	if other := new(place); tx.Get(idKey(a.Box, a.ID), other) && *other != at {
		if old := new(parcel); tx.Get(parcelRows+other.Parcel, old) && now >= old.Due {
			return nil, known, overdueError(old.Name)
		}
		return nil, known, a.conflict("another envelope has this message_id")
	}
	switch {
	case tx.Get(at.key(), &known) && !bytes.Equal(known.Digest, a.Upload.Digest()):
		return nil, known, a.conflict("this envelope has arrived before with other bytes")
	case p.Heading != a.Heading:
		return nil, known, a.conflict("all chunks of a set must have the same to, tag, ttl and total_chunks")
	}
	return p, known, nil
}

func (a Arrival) conflict(message string) error {
	code := openpayload.MessageConflict
	if a.Chunked() {
		code = openpayload.ChunkConflict
	}
	return &openpayload.Refusal{Code: code, Message: message}
}

// isDelivered reports whether nothing is left to do for an envelope that arrives in this way.
func (p *parcel) isDelivered(a Arrival, now time.Duration) bool {
	switch {
	case p.Revision > 0 && now >= p.Expires, p.wasOn(a.CopyFor):
		return true
	case a.CopyFor == "":
		return p.Routed
	case a.Route.Shelves == nil:
		return (p.Pushed || p.Routed && a.Route.Note != nil) && a.CopyFor == openpayload.Cache
	}
	return !slices.ContainsFunc(a.Route.Shelves, func(s openpayload.Shelf) bool { return !p.wasOn(s) })
}

func (p *parcel) receipt(a Arrival, now time.Duration) Receipt {
	r := Receipt{Code: openpayload.Staged, Expires: p.Received.Add(p.Expires - p.Began), Shelves: slices.Sorted(maps.Keys(p.Shelves)), Outbox: p.Outbox, Copies: p.Copies}
	switch {
	case !p.Chunked():
		r.Code = openpayload.Accepted
	case p.isDelivered(a, now):
		r.Code = openpayload.SetDelivered
	}
	return r
}

// attach gives a part the body that has arrived.
func (s *Store) attach(tx *table.Tx, p *parcel, to part, a Arrival) error {
	body, err := a.Upload.put(tx)
	if err != nil {
		return err
	}
	at := place{p.Name, a.Sequence}
	if to.ID == "" {
		to = part{ID: a.ID, Sequence: a.Sequence, Digest: a.Upload.Digest(), Source: body.Source}
		tx.Put(idKey(a.Box, a.ID), at)
		s.charge(tx, to.Source, rememberedBytes)
	}
	to.Body = body
	p.Freed = 0
	tx.Put(at.key(), to)
	s.hold(tx, p, body, +1)
	return nil
}

// hold counts a body as one of a parcel, or with the sign -1 no longer.
func (s *Store) hold(tx *table.Tx, p *parcel, b Body, sign int64) {
	p.Held += int(sign)
	p.Bytes += sign * b.Size
	s.charge(tx, b.Source, sign*heldBytes)
}

// setBoxed sets how much of its recipient's space a parcel takes. Staged chunks take none, because the recipient could
// not remove them.
func (s *Store) setBoxed(tx *table.Tx, p *parcel, bytes int64) {
	if bytes != p.Boxed {
		tx.Count(boxBytes+p.box(), bytes-p.Boxed, s.Caps.Box)
		p.Boxed = bytes
	}
}

func (s *Store) stage(tx *table.Tx, p *parcel, bytes int64, now time.Duration) {
	p.StageUntil = cmp.Or(p.StageUntil, min(now+s.Window, p.Expires))
	p.Forget = max(p.Forget, p.StageUntil)
	p.Staged += bytes
	tx.Count(stagedBytes, bytes, s.Caps.Staged)
}

func (s *Store) unstage(tx *table.Tx, p *parcel) {
	if p.Staged > 0 {
		tx.Count(stagedBytes, -p.Staged, s.Caps.Staged)
	}
	p.Staged, p.StageUntil = 0, 0
}

func (s *Store) deliver(tx *table.Tx, p *parcel, a Arrival, now time.Duration) {
	route := a.Route
	if p.Routed && route.Note != nil && a.CopyFor != openpayload.Archive { // it has come back, and has had its job
		route.Shelves = append(slices.Clip(route.Shelves), openpayload.Cache)
		route.Note = nil
		route.Unlisted = route.Shelves
	}
	s.unstage(tx, p)
	s.setBoxed(tx, p, p.Bytes+int64(p.Held)*heldBytes)
	if a.CopyFor != openpayload.Archive {
		if !p.Routed && p.wasOn(openpayload.Archive) { // that copy must not shorten the life of this one
			p.Expires = max(p.Expires, p.Began+a.Route.TTL)
		}
		p.Routed = true
		p.Pushed = a.Route.isLive()
		p.Shortened = route.Shortened
	}
	p.Forget = p.Expires
	if p.Routed {
		p.Forget = max(p.Expires, now+minRemembered)
	}
	isExtra := route.Routed || slices.Contains(route.Shelves, openpayload.Cache)
	for _, shelf := range route.Shelves {
		if shelf != openpayload.Archive || !isExtra || archived.hasRoom(tx, p, s.Caps) {
			p.shelve(tx, shelf, now)
		}
	}
	p.addUnlisted(tx, route.Unlisted)
	source := a.Upload.stored.Source
	if route.Note != nil {
		s.addOutgoing(tx, p, route.Note, source)
	}
	switch {
	case route.DeadLetter == nil:
	case p.Outbox == "":
		s.addOutgoing(tx, p, route.DeadLetter, source)
		p.Dead = true
	default:
		p.setDeadLetter(tx, route.DeadLetter)
	}
}
