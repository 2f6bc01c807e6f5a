package parcel

import (
	"context"
	"iter"
	"path"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage/table"
)

// parcel is the state of a message or a set of chunks. Each change to its parts also changes this record, so
// transactions for one parcel happen one after the other. Its times come from table.Table.Now.
type parcel struct {
	openpayload.Heading
	Name     string    `json:"name"`
	DID      string    `json:"did,omitzero"` // of the recipient, if To has an alias
	Revision int64     `json:"revision"`
	Received time.Time `json:"received"` // of the first envelope

	Began      time.Duration `json:"began"`
	StageUntil time.Duration `json:"stageUntil,omitzero"` // zero unless chunks are missing
	Expires    time.Duration `json:"expires"`
	Forget     time.Duration `json:"forget"`
	Due        time.Duration `json:"due"` // when the next of these has an effect

	Held   int   `json:"held,omitzero"`   // number of parts with a body
	Bytes  int64 `json:"bytes,omitzero"`  // of these bodies
	Staged int64 `json:"staged,omitzero"` // bytes that count towards Caps.Staged
	Boxed  int64 `json:"boxed,omitzero"`  // bytes that count towards Caps.Box
	Freed  int   `json:"freed,omitzero"`  // the parts before this sequence have no body

	Routed    bool                          `json:"routed,omitzero"`    // it was delivered, and not only to the archive
	Pushed    bool                          `json:"pushed,omitzero"`    // it was delivered live, without a copy
	Shortened bool                          `json:"shortened,omitzero"` // as in Route
	Shelves   map[openpayload.Shelf]shelved `json:"shelves"`            // on which it is or was
	Outbox    string                        `json:"outbox,omitzero"`    // id of its note
	Dead      bool                          `json:"dead,omitzero"`      // the note only says why it was not sent on

	Copies   map[openpayload.Shelf][]string `json:"copies,omitzero"`   // URLs of other relays that have it
	Spare    int64                          `json:"spare,omitzero"`    // bytes that count as a copy in the outbox alone
	Archived int64                          `json:"archived,omitzero"` // bytes that count as a copy in the archive
	Unlisted []openpayload.Shelf            `json:"unlisted,omitzero"` // see Store.HasUnlisted
}

// shelved is a parcel on a shelf.
type shelved struct {
	Since time.Duration `json:"since"`
	Left  int           `json:"left"` // envelopes that are not acknowledged
}

// part is one envelope of a parcel.
type part struct {
	ID       string              `json:"id"`
	Sequence int                 `json:"sequence"`
	Digest   []byte              `json:"digest"`
	Source   string              `json:"source"`
	Body     Body                `json:"body,omitzero"` // zero once it is removed
	Acked    []openpayload.Shelf `json:"acked,omitzero"`
}

// place says which part has a message id.
type place struct {
	Parcel   string `json:"parcel"`
	Sequence int    `json:"sequence"`
}

func (p place) key() string { return partRows + p.Parcel + "/" + sortable(p.Sequence) }

func idKey(box, id string) string { return idRows + box + "/" + id }

func setName(box, group string) string { return box + "/set " + group }

// placeOf returns where an envelope belongs.
func placeOf(box string, e openpayload.Envelope) place {
	if e.Chunked() {
		return place{setName(box, e.Group), e.Sequence}
	}
	return place{Parcel: box + "/" + e.ID}
}

func (p *parcel) box() string { return path.Dir(p.Name) }

func shelfPrefix(box string, shelf openpayload.Shelf) string {
	return shelfRows + box + "/" + string(shelf) + "/"
}

func (p *parcel) shelfKey(shelf openpayload.Shelf) string {
	return shelfPrefix(p.box(), shelf) + sortable(p.Shelves[shelf].Since) + path.Base(p.Name)
}

func (p *parcel) wasOn(shelf openpayload.Shelf) bool {
	_, was := p.Shelves[shelf]
	return was
}

func (p *parcel) isOn(shelf openpayload.Shelf, now time.Duration) bool {
	return p.Shelves[shelf].Left > 0 && now < p.Expires
}

// shelve makes all envelopes of the parcel visible on a shelf, unless it was there before.
func (p *parcel) shelve(tx *table.Tx, shelf openpayload.Shelf, now time.Duration) {
	if !p.wasOn(shelf) {
		p.Shelves[shelf] = shelved{now, p.Total}
		tx.Put(p.shelfKey(shelf), p.Name)
		if shelf == openpayload.Archive {
			archived.count(tx, p, &p.Archived, p.Boxed)
		}
	}
}

// take takes n envelopes from a shelf, and the parcel with the last of them.
func (p *parcel) take(tx *table.Tx, shelf openpayload.Shelf, n int) {
	on := p.Shelves[shelf]
	on.Left -= n
	if n > 0 && on.Left == 0 {
		tx.Delete(p.shelfKey(shelf))
		if shelf == openpayload.Archive {
			archived.count(tx, p, &p.Archived, 0)
		}
	}
	p.Shelves[shelf] = on
}

// needsBodies reports whether the parcel is staged, on a shelf, or in the outbox.
func (p *parcel) needsBodies() bool {
	return p.StageUntil > 0 || p.Shelves[openpayload.Cache].Left > 0 || p.Shelves[openpayload.Archive].Left > 0 || p.Outbox != ""
}

// due says when a parcel must be looked at again.
type due struct {
	At     time.Duration `json:"at"`
	Parcel string        `json:"parcel"`
}

func (d due) key() string { return dueRows + sortable(d.At) + "/" + d.Parcel }

// save stores the parcel, and when it is due.
func (p *parcel) save(tx *table.Tx) {
	next := due{p.Forget, p.Name}
	switch {
	case p.StageUntil > 0:
		next.At = p.StageUntil
	case p.needsBodies():
		next.At = p.Expires
	case p.Held > 0:
		next.At = 0
	}
	if p.Revision == 0 || next.At != p.Due {
		tx.Delete(due{p.Due, p.Name}.key())
		tx.Put(next.key(), next)
	}
	p.Due = next.At
	p.Revision++
	tx.Put(parcelRows+p.Name, p)
}

// parts yields the parts of a parcel from a sequence on.
func (s *Store) parts(ctx context.Context, name string, from int) iter.Seq2[part, error] {
	return table.Records[part](ctx, s.Table, partRows+name+"/", sortable(from))
}
