package appliance

import (
	"context"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/dispatch"
	"github.com/holdmail/holdmail/appliance/openpayload/relay"
	"github.com/holdmail/holdmail/appliance/outbound"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

// dispatchSlots is how many envelopes are sent to other relays at the same time because of delivery
// policies. They do not use the slots of clients, which wait for the result of their deliveries.
const dispatchSlots = 8

// newDispatch returns what carries out delivery policies.
func (a *Appliance) newDispatch() *dispatch.Service {
	c := a.config
	slots := outbound.NewSlots(dispatchSlots, outbound.Memory{
		Budget:    membudget.NewBudget(envelopeMemory(c)),
		PerClient: membudget.MinLimit(c.UploadLimit),
	})
	sender := &outbound.Service{Courier: newCourier(c), Slots: slots}
	o := dispatch.Options{
		Store:        a.policiesForMail(),
		Directory:    newDirectory(c, a.resolvers),
		Sender:       sender,
		Slots:        dispatchSlots,
		Personas:     a.stores.Mailbox,
		Rows:         a.stores.Rows,
		TorDelay:     torDelay(c),
		RouteTimeout: c.RouteTimeout,
		Arrived: func(mailboxes []string) {
			a.waiters.Wake(mailboxes)
			a.notifications.MailArrived(mailboxes)
		},
		Log: a.log,
	}
	if a.owners != nil {
		o.Listed = func(mailbox string) bool { return a.owners.Names(did.ID(mailbox)) }
	}
	if p := a.openPayload; p != nil {
		o.Others = append(o.Others, relay.Outbox(p.parcels, p.services, sender))
	}
	if a.stores.Peers == nil {
		return dispatch.New(o)
	}
	o.Peers = a.stores.Peers
	s := dispatch.New(o)
	a.stores.Peers.Hear(dispatch.JobsTopic, s.JobsStoredElsewhere)
	return s
}

// reportFor returns how the policies of an owner fare, for both protocols.
func (a *Appliance) reportFor(ctx context.Context, owner did.ID) (r status.Routes, err error) {
	var boxes []string
	if a.openPayload != nil {
		if boxes, err = (relay.Owners{Directory: a.openPayload.directory}).Boxes(ctx, owner); err != nil {
			return r, err
		}
	}
	return a.dispatch.ReportFor(ctx, string(owner), boxes...)
}

// envelopeMemory returns how much memory the envelopes that are being sent may take. The largest one fits,
// and leaves an eighth to small ones.
func envelopeMemory(c config.Config) int64 {
	return membudget.MinTotal(membudget.MinLimit(c.UploadLimit))
}

// dispatchMemory returns how much memory delivery policies use at most: envelopes, and what package
// dispatch remembers.
func dispatchMemory(c config.Config) int64 {
	outboxes := int64(1)
	if c.OpenPayload.On {
		outboxes++
	}
	return envelopeMemory(c) + 5<<18 + outboxes*dispatch.IndexBytes
}
