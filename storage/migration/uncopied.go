package migration

import (
	"context"
	"slices"

	"github.com/holdmail/holdmail/storage"
)

// RecordKey returns the key of the row that a store has once a migration has copied anything to it from an origin.
//
// After RemoveSource, a row whose key begins with this one takes its place.
func RecordKey(from storage.Origin) string { return recordKey(from) }

// Uncopied returns those of the records of an origin that no migration has copied to a store. It needs no Hooks of that store.
func Uncopied(ctx context.Context, to Store, from storage.Origin, records []storage.WaitingRecord) ([]storage.WaitingRecord, error) {
	var last uint64 // envelopes are copied in the order of their positions
	for e, err := range to.Mail.Copied(ctx, from) {
		if err != nil {
			return nil, err
		}
		last = e.Position
	}
	marks, err := (&copier{Migration: &Migration{To: to}, from: from}).marks(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(records), func(r storage.WaitingRecord) bool {
		return r.Delivery == "" && r.Position <= last || marks[r.Delivery] != ""
	}), nil
}
