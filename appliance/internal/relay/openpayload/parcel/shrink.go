package parcel

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	// together is how many parcels are changed at the same time, so that they share a commit.
	together = 16
	// One transaction removes the bodies of at most partsPerCommit parts, and begins no further one after rowsPerCommit
	// rows. The pages that it writes must fit into what a full disk has left.
	partsPerCommit = 8
	rowsPerCommit  = 512
)

// shrink changes a parcel in a way that needs no space, and removes some of what it no longer needs. It reports whether
// there is more to remove, which Run then does. It returns storage.ErrGone if the parcel does not exist.
func (s *Store) shrink(ctx context.Context, name string, change func(tx *table.Tx, p *parcel, now time.Duration) error) (more bool, err error) {
	now, err := s.Table.Now(ctx)
	if err != nil {
		return false, err
	}
	var p *parcel
	var lost, shortened bool
	err = s.Table.Free(ctx, func(tx *table.Tx) (err error) {
		p = new(parcel)
		if !tx.Get(parcelRows+name, p) {
			return storage.ErrGone
		}
		if err := change(tx, p, now); err != nil {
			return err
		}
		lost, shortened = p.isLost(now)
		more, err = s.tidy(ctx, tx, p, now)
		return err
	})
	if lost && err == nil && s.Expired != nil {
		s.Expired(cmp.Or(p.DID, p.To), shortened)
	}
	if more && err == nil {
		s.wakeSweeper()
	}
	return more, err
}

// isLost reports whether the parcel is about to be removed before it has reached its recipient, and whether that is
// because of its sender.
func (p *parcel) isLost(now time.Duration) (lost, shortened bool) {
	switch {
	case p.Expires == 0: // see Drop
		return false, false
	case p.StageUntil > 0:
		return now >= p.StageUntil, true
	case now < p.Expires:
		return false, false
	case p.wasOn(openpayload.Cache):
		return p.Shelves[openpayload.Cache].Left > 0, p.Shortened
	case p.Outbox != "":
		return true, p.Shortened
	}
	return !p.Routed && p.Shelves[openpayload.Archive].Left > 0, true
}

// tidy removes some of what a parcel no longer needs, and saves it. It reports whether there is more to remove.
func (s *Store) tidy(ctx context.Context, tx *table.Tx, p *parcel, now time.Duration) (more bool, err error) {
	s.expire(tx, p, now)
	forget := now >= p.Forget
	if forget || !p.needsBodies() && p.Held > 0 {
		s.setBoxed(tx, p, 0)
		more, err = s.freeParts(ctx, tx, p, forget)
	}
	if forget && !more {
		tx.Delete(due{p.Due, p.Name}.key())
		tx.Delete(parcelRows + p.Name)
		p.forgetUnlisted(tx)
	} else {
		p.save(tx)
	}
	return more, err
}

// expire takes a parcel from all places where its time is over.
func (s *Store) expire(tx *table.Tx, p *parcel, now time.Duration) {
	if now >= p.StageUntil {
		s.unstage(tx, p)
	}
	if now >= p.Expires {
		fetched := p.wasOn(openpayload.Cache) && p.Shelves[openpayload.Cache].Left == 0
		if p.needsBodies() && !fetched { // if it is sent again, it must be stored again
			p.Forget = min(p.Forget, now)
		}
		for shelf, on := range p.Shelves {
			p.take(tx, shelf, on.Left)
		}
	}
	if now >= p.Expires || p.Dead && !p.isOn(openpayload.Cache, now) {
		s.removeOutgoing(tx, p)
	}
}

// freeParts removes the bodies of some parts, and with forget also the parts. It reports whether there are more.
func (s *Store) freeParts(ctx context.Context, tx *table.Tx, p *parcel, forget bool) (more bool, err error) {
	if forget {
		p.Freed = 0
	}
	freed := 0
	for found, err := range s.parts(ctx, p.Name, p.Freed) {
		if err != nil || freed == partsPerCommit || tx.Len() > rowsPerCommit {
			return true, err
		}
		s.freePart(tx, p, place{p.Name, found.Sequence}, forget)
		p.Freed = found.Sequence + 1
		freed++
	}
	p.Held = 0 // also if a part is damaged
	return false, nil
}

func (s *Store) freePart(tx *table.Tx, p *parcel, at place, forget bool) {
	var found part
	if !tx.Get(at.key(), &found) {
		return
	}
	if found.Body.Size > 0 {
		s.removeBody(tx, found.Body)
		s.hold(tx, p, found.Body, -1)
		found.Body = Body{}
		tx.Put(at.key(), found)
	}
	if forget {
		tx.Delete(at.key())
		tx.Delete(idKey(p.box(), found.ID))
		s.charge(tx, found.Source, -rememberedBytes)
	}
}

func ignoreGone(err error) error {
	if errors.Is(err, storage.ErrGone) {
		return nil
	}
	return err
}
