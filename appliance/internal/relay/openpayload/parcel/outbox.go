package parcel

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// outgoing is the note of a parcel that other relays are to get.
type outgoing struct {
	ID       string         `json:"id"`
	Parcel   string         `json:"parcel"`
	Note     string         `json:"note"`
	Received time.Time      `json:"received"`
	Expires  time.Duration  `json:"expires"`
	Size     int64          `json:"size"`
	Sent     map[string]int `json:"sent"` // by target: the number of chunks that it has
	Source   string         `json:"source"`
	Counted  int64          `json:"counted"` // bytes

	DeadLetter string `json:"deadLetter,omitzero"` // a second note, while the parcel is in the cache too
}

// setDeadLetter gives a parcel in the outbox a second note, or removes that.
func (p *parcel) setDeadLetter(tx *table.Tx, note []byte) {
	if o := new(outgoing); p.Outbox != "" && !p.Dead && tx.Get(outboxRows+p.Outbox, o) && o.DeadLetter != string(note) {
		o.DeadLetter = string(note)
		tx.Put(outboxRows+o.ID, o)
		logChange(tx, o.ID, doubled)
	}
}

func (o outgoing) noted(now time.Duration) storage.NotedEnvelope {
	return storage.NotedEnvelope{ID: o.ID, Note: []byte(o.Note), Received: o.Received, Left: o.Expires - now, Size: o.Size}
}

// addOutgoing numbers the notes in the order of their commits, so that Notes misses none behind the last that it saw.
func (s *Store) addOutgoing(tx *table.Tx, p *parcel, note []byte, source string) {
	var last int64
	tx.Get(lastOutgoing, &last)
	tx.Put(lastOutgoing, last+1)
	p.Outbox = sortable(last + 1)
	o := outgoing{
		ID: p.Outbox, Parcel: p.Name, Note: string(note), Received: p.Received, Expires: p.Expires, Size: p.Bytes,
		Sent: map[string]int{}, Source: source, Counted: int64(len(note)) + storage.NoteGrowth,
	}
	tx.Put(outboxRows+o.ID, o)
	s.charge(tx, source, o.Counted)
}

func (s *Store) removeOutgoing(tx *table.Tx, p *parcel) {
	if o := new(outgoing); p.Outbox != "" && tx.Get(outboxRows+p.Outbox, o) {
		tx.Delete(outboxRows + o.ID)
		logChange(tx, o.ID, removed)
		s.charge(tx, o.Source, -o.Counted)
	}
	p.Outbox, p.Dead = "", false
	spare.count(tx, p, &p.Spare, 0)
}

// outgoing returns a note, or storage.ErrGone.
func (s *Store) outgoing(ctx context.Context, id string) (o outgoing, err error) {
	if found, err := s.Table.Read(ctx, outboxRows+id, &o); !found {
		return o, cmp.Or(err, storage.ErrGone)
	}
	return o, nil
}

// Notes yields the parcels in the outbox behind the one with the id after, oldest first and without a Body. It
// yields a parcel again if it has a second note.
func (s *Store) Notes(ctx context.Context, after string) iter.Seq2[storage.NotedEnvelope, error] {
	return func(yield func(storage.NotedEnvelope, error) bool) {
		now, err := s.Table.Now(ctx)
		if err != nil {
			yield(storage.NotedEnvelope{}, err)
			return
		}
		for o, err := range table.Records[outgoing](ctx, s.Table, outboxRows, table.After(after)) {
			if (err != nil || now < o.Expires) && !yield(o.noted(now), err) {
				return
			}
			o.Note = o.DeadLetter
			if o.Note != "" && now < o.Expires && !yield(o.noted(now), nil) {
				return
			}
		}
	}
}

// Noted returns a parcel in the outbox without a Body, or storage.ErrGone.
func (s *Store) Noted(ctx context.Context, id string) (storage.NotedEnvelope, error) {
	o, errNote := s.outgoing(ctx, id)
	now, errNow := s.Table.Now(ctx)
	if errNote != nil || errNow != nil || now >= o.Expires {
		return storage.NotedEnvelope{}, cmp.Or(errNote, errNow, storage.ErrGone)
	}
	return o.noted(now), nil
}

// Progress is a change to a parcel in the outbox.
type Progress struct {
	From    []byte              // the note that the change was made for
	Note    []byte              // the new note; nil takes the parcel from the outbox
	Dead    bool                // the new note only says why the parcel is in the cache, and goes when it does
	Shelves []openpayload.Shelf // that get the parcel
	// DeadLetter is a second note, as with Dead. It takes the place of the other note when that is removed.
	DeadLetter []byte

	// These say which copies the recipient can do without. Those that find no room are skipped.
	ExtraOutbox, ExtraArchive bool
}

// Advance makes all of a change or nothing, also when the store is full. It returns storage.ErrGone if the parcel is not
// in the outbox, and storage.ErrChanged if it has another note than c.From.
func (s *Store) Advance(ctx context.Context, id string, c Progress) error {
	found, err := s.outgoing(ctx, id)
	if err != nil {
		return err
	}
	var box string
	var skipped [][]byte // as for Store.Skipped
	_, err = s.shrink(ctx, found.Parcel, func(tx *table.Tx, p *parcel, now time.Duration) error {
		box, skipped = p.box(), nil
		var o outgoing
		if !tx.Get(outboxRows+id, &o) || o.Note != string(c.From) {
			return storage.ErrChanged
		}
		for _, shelf := range c.Shelves {
			if shelf == openpayload.Archive && c.ExtraArchive && !p.wasOn(shelf) && !archived.hasRoom(tx, p, s.Caps) {
				skipped = append(skipped, nil)
			} else {
				p.shelve(tx, shelf, now)
			}
		}
		p.addUnlisted(tx, c.Shelves)
		o.Note, p.Dead, o.DeadLetter = string(c.Note), c.Dead, cmp.Or(string(c.DeadLetter), o.DeadLetter)
		if c.Note == nil {
			o.Note, p.Dead, o.DeadLetter = o.DeadLetter, true, ""
		}
		tx.Put(outboxRows+id, o)
		switch {
		case o.Note == "":
			s.removeOutgoing(tx, p)
		case o.DeadLetter != "":
			logChange(tx, id, doubled)
		default:
			logChange(tx, id, replaced)
		}
		if c.ExtraOutbox && p.Spare == 0 && !p.isOn(openpayload.Cache, now) {
			if note := s.keepSpare(tx, p); note != nil {
				skipped = append(skipped, note)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, note := range skipped {
		s.skipped(box, note)
	}
	return nil
}

// Address returns to whom the envelopes of a parcel in the outbox are addressed, and the DID of Arrival.
func (s *Store) Address(ctx context.Context, id string) (to, did string, err error) {
	o, err := s.outgoing(ctx, id)
	if err != nil {
		return "", "", err
	}
	var p parcel
	if found, err := s.Table.Read(ctx, parcelRows+o.Parcel, &p); !found {
		return "", "", cmp.Or(err, storage.ErrGone)
	}
	return p.To, p.DID, nil
}

// These limit Receipt.Copies, which counts towards no cap.
const (
	maxCopies  = 4
	maxCopyURL = 256 // bytes
)

// AddCopy records that the relay at a URL has taken a parcel in the outbox for a shelf.
func (s *Store) AddCopy(ctx context.Context, id string, shelf openpayload.Shelf, url string) error {
	o, err := s.outgoing(ctx, id)
	if err != nil {
		return ignoreGone(err)
	}
	_, err = s.shrink(ctx, o.Parcel, func(_ *table.Tx, p *parcel, _ time.Duration) error {
		if urls := p.Copies[shelf]; len(urls) == maxCopies || len(url) > maxCopyURL || slices.Contains(urls, url) {
			return storage.ErrGone // nothing is written
		}
		if p.Copies == nil {
			p.Copies = map[openpayload.Shelf][]string{}
		}
		p.Copies[shelf] = append(p.Copies[shelf], url)
		return nil
	})
	return ignoreGone(err)
}

// Refresh returns a receipt of Add with the places that have got its parcel since, or unchanged if they cannot be read.
func (s *Store) Refresh(ctx context.Context, a Arrival, r Receipt) Receipt {
	var p parcel
	if found, _ := s.Table.Read(ctx, parcelRows+placeOf(a.Box, a.Envelope).Parcel, &p); found {
		r.Shelves, r.Outbox, r.Copies = slices.Sorted(maps.Keys(p.Shelves)), p.Outbox, p.Copies
	}
	return r
}

// ErrIncomplete means that a target got the last chunk of a set, and still lacks others.
var ErrIncomplete = errors.New("the endpoint has not kept all chunks of the set")

// SendTo calls send for the envelopes of a parcel in the outbox, until it reports that the target has the whole parcel.
// After an error or a crash, the next call goes on with the envelope that failed. After ErrIncomplete it begins again.
func (s *Store) SendTo(ctx context.Context, id, target string, send func(Body) (whole bool, err error)) error {
	o, err := s.outgoing(ctx, id)
	if err != nil {
		return err
	}
	target = storage.NameOf(target).String()[:16]
	for next, err := range s.parts(ctx, o.Parcel, o.Sent[target]) {
		if err != nil {
			return err
		}
		if whole, err := send(next.Body); whole || err != nil {
			return err
		}
		if err := s.setSent(ctx, id, target, next.Sequence+1); err != nil {
			return err
		}
	}
	return cmp.Or(s.setSent(ctx, id, target, 0), ErrIncomplete)
}

// maxTargets is for how many targets the progress is kept. A service can change its URLs again and again.
const maxTargets = 16

func (s *Store) setSent(ctx context.Context, id, target string, chunks int) error {
	return s.Table.Free(ctx, func(tx *table.Tx) error {
		var o outgoing
		if !tx.Get(outboxRows+id, &o) {
			return storage.ErrGone
		}
		if len(o.Sent) >= maxTargets {
			clear(o.Sent)
		}
		o.Sent[target] = chunks
		tx.Put(outboxRows+id, o)
		return nil
	})
}
