package opening

import (
	"context"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// Aged are the entries that were shown, and have arrived before some time.
type Aged struct {
	Deletable []inbox.Entry
	Unopened  []inbox.Entry // their owner has not seen all that they have
	Unsaved   []inbox.Entry // each is the only copy of a file
}

// ArrivedBefore returns the entries that a deletion by age concerns.
func (o *Opener) ArrivedBefore(ctx context.Context, end time.Time) (aged Aged, err error) {
	seen, err := o.Inbox.Seen()
	for _, e := range seen {
		switch {
		case ctx.Err() != nil:
			return Aged{}, context.Cause(ctx)
		case !e.Arrived.Before(end):
		case e.IsEmptied():
			aged.Deletable = append(aged.Deletable, e)
		case o.Inbox.Marks().Has(e, inbox.Unsaved):
			aged.Unsaved = append(aged.Unsaved, e)
		case o.Inbox.Marks().Has(e, inbox.Retry) || o.Peek(e).Error != "":
			aged.Unopened = append(aged.Unopened, e)
		default:
			aged.Deletable = append(aged.Deletable, e)
		}
	}
	return aged, err
}
