package server

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses"
	"github.com/holdmail/holdmail/appliance/status"
)

// newLosses returns the record of losses. It needs the list of owners and the notifications.
func (a *Appliance) newLosses() *losses.Record {
	c := a.config
	o := losses.Options{
		Rows: a.stores.Rows, Mail: a.stores.Mailbox, RemoveExpired: a.removeExpired,
		Caps: c.Caps, SourceBytes: engine.Options(c, a.log).Shares.Source.Bytes,
		ShortestTTL: c.ShortestTTL(), LongestTTL: max(c.MessageTTL, c.OwnerTTL, c.Webhook.TTL),
		Warn: a.notifications.Warn, Ring: a.notifications.MailArrived, Now: a.stores.Now, Log: a.log,
	}
	if a.owners != nil {
		o.Owners = a.owners
	}
	return losses.New(o)
}

// removeExpired also removes the deliveries for home computers whose setup code was removed.
func (a *Appliance) removeExpired(ctx context.Context) error {
	err := a.stores.RemoveExpired(ctx)
	if a.openPayload != nil && !losses.IsDown(err) {
		err = errors.Join(err, a.openPayload.parcels.Sweep(ctx))
	}
	return err
}

func (a *Appliance) lossesOf(c homeComputer) *losses.Tally {
	return &losses.Tally{Record: a.losses, Deliveries: c.store}
}

// lossStatus removes what has expired, and returns the totals of the record.
func (a *Appliance) lossStatus(ctx context.Context) *status.AllLosses {
	all, failure := a.losses.All(ctx)
	for _, c := range a.webhooks {
		if losses.IsDown(failure) {
			break
		}
		soon, err := a.lossesOf(c).Expiring(ctx)
		all.ExpiringWebhooks, failure = losses.Sum(all.ExpiringWebhooks, soon), cmp.Or(failure, err)
	}
	all.Problem = text(failure)
	return &all
}

// closeLosses saves what was counted since the last write. No request may be running.
func (a *Appliance) closeLosses() {
	if a.losses == nil {
		return
	}
	ctx := context.Background()
	if a.stores.Server != nil { // it may never answer
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Second)
		defer cancel()
	}
	if err := a.losses.Close(ctx); err != nil {
		a.log.Warn("the latest counts of refused and expired mail could not be saved", "cause", err)
	}
}
