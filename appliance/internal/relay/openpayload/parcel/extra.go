package parcel

import "github.com/holdmail/holdmail/storage/table"

// extra is a kind of copy that a recipient can do without. It keeps a parcel after the cache has let it go, and must
// leave space for new mail: no further copy of its kind is kept once they have a part of Caps.Box or Caps.All.
type extra struct {
	counter string
	part    int64 // the share is 1/part
}

var (
	archived = extra{"bytes/archived/", 4}
	spare    = extra{"bytes/spare/", 8} // in the outbox, after the cache here or another relay
)

// hasRoom reports whether a parcel may get such a copy.
func (e extra) hasRoom(tx *table.Tx, p *parcel, caps Caps) bool {
	var all, box int64
	tx.Get(e.counter, &all)
	tx.Get(e.counter+p.box(), &box)
	return all < caps.All/e.part && box < caps.Box/e.part
}

// count sets the field of a parcel that has the bytes of such a copy.
func (e extra) count(tx *table.Tx, p *parcel, field *int64, bytes int64) {
	if bytes != *field {
		tx.Count(e.counter, bytes-*field, 0)
		tx.Count(e.counter+p.box(), bytes-*field, 0)
		*field = bytes
	}
}

// keepSpare is for a parcel that has reached its recipient, and is not in the cache. If it is still in the outbox and has
// no room there, keepSpare removes it and returns its note.
func (s *Store) keepSpare(tx *table.Tx, p *parcel) (skipped []byte) {
	var o outgoing
	switch {
	case p.Outbox == "" || p.Dead:
	case spare.hasRoom(tx, p, s.Caps):
		spare.count(tx, p, &p.Spare, p.Boxed)
	case tx.Get(outboxRows+p.Outbox, &o):
		s.removeOutgoing(tx, p)
		return []byte(o.Note)
	}
	return nil
}

func (s *Store) skipped(box string, note []byte) {
	if s.Skipped != nil {
		s.Skipped(box, note)
	}
}
