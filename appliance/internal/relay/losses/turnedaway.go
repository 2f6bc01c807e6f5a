package losses

import (
	"context"
	"iter"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// Deliveries are those that wait for a home computer.
type Deliveries interface {
	List(ctx context.Context, after string) iter.Seq2[storage.StoredDelivery, error]
}

// Tally is the record of losses, with the deliveries of a home computer.
type Tally struct {
	*Record
	Deliveries Deliveries
}

// Expiring counts the deliveries that have at most a seventh of their life left. A nil Tally has none.
func (t *Tally) Expiring(ctx context.Context) (status.Expiring, error) {
	if t == nil {
		return status.Expiring{}, nil
	}
	return t.ExpiringDeliveries(t.Deliveries.List(ctx, ""))
}
