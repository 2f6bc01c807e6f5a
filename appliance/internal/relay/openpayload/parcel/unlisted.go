package parcel

import (
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage/table"
)

func unlistedKey(box string, shelf openpayload.Shelf) string {
	return "unlisted/" + box + "/" + string(shelf)
}

// HasUnlisted reports whether a shelf has a parcel, or remembers one, that its recipient may not expect there: the
// document did not name that shelf at this relay, or the parcel came there from the outbox.
func (s *Store) HasUnlisted(ctx context.Context, box string, shelf openpayload.Shelf) (bool, error) {
	return s.Table.Read(ctx, unlistedKey(box, shelf), new(int64))
}

func (p *parcel) addUnlisted(tx *table.Tx, shelves []openpayload.Shelf) {
	for _, shelf := range shelves {
		if p.wasOn(shelf) && !slices.Contains(p.Unlisted, shelf) {
			p.Unlisted = append(p.Unlisted, shelf)
			tx.Count(unlistedKey(p.box(), shelf), 1, 0)
		}
	}
}

func (p *parcel) forgetUnlisted(tx *table.Tx) {
	for _, shelf := range p.Unlisted {
		tx.Count(unlistedKey(p.box(), shelf), -1, 0)
	}
}
