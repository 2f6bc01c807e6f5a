package losses

import (
	"context"
	"encoding/json"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// turnedAwayRows begins the keys of the rows in which release 3 has counted refused requests, one for each home computer.
const turnedAwayRows = table.Local + "turned away/"

// migrateTurnedAway moves these counts into the record. Once that has succeeded, it does nothing. The caller holds r.updating.
func (r *Record) migrateTurnedAway(ctx context.Context) error {
	if r.migrated {
		return nil
	}
	err := r.tally.Absorb(ctx, turnedAwayRows, func(row storage.Row, _ func(string) counts) (events []event) {
		var entries []struct {
			Hook        []byte
			Status      int
			Count, Last int64
		}
		_ = json.Unmarshal(row.Value, &entries) // a damaged row is removed
		for _, e := range entries {
			if len(e.Hook) == len(storage.Hook{}) {
				events = append(events, ofHook(storage.Hook(e.Hook), refusals(e.Status, count{e.Count, e.Last})))
			}
		}
		return events
	})
	r.migrated = err == nil
	return err
}
