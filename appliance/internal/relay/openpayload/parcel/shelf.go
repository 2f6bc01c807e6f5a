package parcel

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// Message is an envelope of a complete parcel.
type Message struct {
	openpayload.Envelope // without PayloadBytes
	Body                 Body
}

func (p *parcel) message(of part) Message {
	return Message{openpayload.Envelope{Heading: p.Heading, ID: of.ID, Sequence: of.Sequence}, of.Body}
}

// State says whether a message can be fetched.
type State string

// The states of a message on a shelf.
const (
	Active  State = "active"
	Absent  State = "absent"
	Acked   State = "acked"
	Expired State = "expired"
)

func (p *parcel) stateOf(of part, shelf openpayload.Shelf, now time.Duration) State {
	switch {
	case of.ID == "" || !p.wasOn(shelf):
		return Absent
	case slices.Contains(of.Acked, shelf):
		return Acked
	case !p.isOn(shelf, now) || of.Body.Size == 0:
		return Expired
	}
	return Active
}

// Shelf is the cache or the archive of one recipient.
type Shelf struct {
	store *Store
	box   string
	name  openpayload.Shelf
}

// Shelf returns a shelf of a recipient.
func (s *Store) Shelf(box string, name openpayload.Shelf) Shelf { return Shelf{s, box, name} }

// Each calls use for all active messages, in the order of delivery. No transaction is open meanwhile.
func (s Shelf) Each(ctx context.Context, use func(Message) error) error {
	now, err := s.store.Table.Now(ctx)
	if err != nil {
		return err
	}
	for name, err := range table.Records[string](ctx, s.store.Table, shelfPrefix(s.box, s.name), "") {
		if err == nil {
			err = s.eachOf(ctx, name, now, use)
		}
		if err != nil && !errors.Is(err, storage.ErrDamaged) { // the store reports damage
			return err
		}
	}
	return nil
}

// EachChunk calls use for the active messages of a set, in the order of their sequence.
func (s Shelf) EachChunk(ctx context.Context, group string, use func(Message) error) error {
	now, err := s.store.Table.Now(ctx)
	if err != nil {
		return err
	}
	return s.eachOf(ctx, setName(s.box, group), now, use)
}

func (s Shelf) eachOf(ctx context.Context, name string, now time.Duration, use func(Message) error) error {
	p := new(parcel)
	if _, err := s.store.Table.Read(ctx, parcelRows+name, p); err != nil || !p.isOn(s.name, now) {
		return err
	}
	for part, err := range s.store.parts(ctx, name, 0) {
		if err == nil && p.stateOf(part, s.name, now) == Active {
			err = use(p.message(part))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Message returns the message with an id. It is valid only if its state is Active.
func (s Shelf) Message(ctx context.Context, id string) (Message, State, error) {
	var (
		at    place
		p     parcel
		found part
	)
	t := s.store.Table
	if known, err := t.Read(ctx, idKey(s.box, id), &at); !known {
		return Message{}, Absent, err
	}
	_, errParcel := t.Read(ctx, parcelRows+at.Parcel, &p)
	_, errPart := t.Read(ctx, at.key(), &found)
	now, errNow := t.Now(ctx)
	return p.message(found), p.stateOf(found, s.name, now), cmp.Or(errParcel, errPart, errNow)
}

// acksPerCommit is how many envelopes of a parcel one transaction acknowledges.
const acksPerCommit = 128

// Acknowledge takes messages from the shelf, and returns the ids of those that were active, sorted. It works when the
// store or the disk is full. After an error some may be acknowledged; calling it again is safe.
func (s Shelf) Acknowledge(ctx context.Context, ids []string) ([]string, error) {
	places, err := s.placesOf(ctx, ids)
	if err != nil {
		return nil, err
	}
	acked := make([][]string, len(places))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(together)
	for i, ofParcel := range places {
		g.Go(func() error {
			for some := range slices.Chunk(ofParcel, acksPerCommit) {
				ids, err := s.acknowledge(ctx, some)
				if err != nil {
					return err
				}
				acked[i] = append(acked[i], ids...)
			}
			return nil
		})
	}
	err = g.Wait()
	return slices.Sorted(slices.Values(slices.Concat(acked...))), err
}

// placesOf returns the places of the ids that are known, grouped by parcel and in order.
func (s Shelf) placesOf(ctx context.Context, ids []string) ([][]place, error) {
	found, err := table.ReadAll[place](ctx, s.store.Table, idKey(s.box, ""), ids)
	if err != nil {
		return nil, err
	}
	byParcel := map[string][]place{}
	for _, at := range found {
		byParcel[at.Parcel] = append(byParcel[at.Parcel], at)
	}
	for _, places := range byParcel { // neighbours share pages, of which a full disk has few
		slices.SortFunc(places, func(a, b place) int { return cmp.Compare(a.Sequence, b.Sequence) })
	}
	return slices.Collect(maps.Values(byParcel)), nil
}

// acknowledge acknowledges parts of one parcel.
func (s Shelf) acknowledge(ctx context.Context, places []place) (ids []string, err error) {
	var skipped []byte
	_, err = s.store.shrink(ctx, places[0].Parcel, func(tx *table.Tx, p *parcel, now time.Duration) error {
		ids, skipped = nil, nil
		for _, at := range places {
			if found := new(part); tx.Get(at.key(), found) && p.stateOf(*found, s.name, now) == Active {
				found.Acked = append(found.Acked, s.name)
				tx.Put(at.key(), found)
				p.take(tx, s.name, 1)
				ids = append(ids, found.ID)
			}
		}
		if ids == nil {
			return storage.ErrGone // nothing is written
		}
		if s.name == openpayload.Cache && !p.isOn(s.name, now) {
			p.setDeadLetter(tx, nil)
			skipped = s.store.keepSpare(tx, p)
		}
		return nil
	})
	if err != nil {
		return nil, ignoreGone(err)
	}
	if skipped != nil {
		s.store.skipped(s.box, skipped)
	}
	return ids, nil
}
