package server

import (
	"context"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/didcomm"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/natloop"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/relay"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

// dispatchSlots is how many envelopes are sent to other relays at the same time because of delivery
// policies. They do not use the slots of clients, which wait for the result of their deliveries.
const dispatchSlots = 8

// newDispatch returns what carries out delivery policies.
func (a *Appliance) newDispatch() *dispatch.Service {
	c := a.config
	slots := deliver.NewSlots(dispatchSlots, deliver.Memory{
		Budget:    membudget.NewBudget(envelopeMemory(c)),
		PerClient: membudget.MinLimit(c.UploadLimit),
	})
	sender := &deliver.Service{Courier: newCourier(c), Slots: slots}
	o := dispatch.Options{
		Store:        a.policiesForMail(),
		Directory:    natloop.Directory{Directory: newDirectory(c, a.resolvers), Domains: a.earlier},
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
		PartArrived: a.waiters.Wake,
		Log:         a.log,
	}
	if a.owners != nil {
		o.Listed = func(mailbox string) bool { return a.owners.Names(did.ID(mailbox)) }
	}
	if p := a.openPayload; p != nil {
		parcels := relay.Outbox(p.parcels, p.services, sender)
		parcels.Directory = natloop.Directory{Directory: parcels.Directory, Domains: a.earlier}
		o.Others = append(o.Others, parcels)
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

// reportAt returns reportFor for the callers of an endpoint. It adds a short link only if that shows no other name of the relay.
func (a *Appliance) reportAt(endpoint string) func(context.Context, did.ID) (status.Routes, error) {
	return func(ctx context.Context, owner did.ID) (status.Routes, error) {
		r, err := a.reportFor(ctx, owner)
		file, ok := a.owners.(*owners.File)
		if !ok || endpoint == "" || file.List().NameOf(owner) == "" {
			return r, err
		}
		links, _ := ShortLinks(a.config, owner, file.List().NameOf(owner)) // config check says why there is none
		for _, link := range links {                                       // the last one works behind each proxy
			if strings.HasPrefix(link, strings.TrimSuffix(endpoint, a.config.BasePath)+"/") {
				r.ShortLink = link
			}
		}
		return r, err
	}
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
	return envelopeMemory(c) + 2<<20 + outboxes*dispatch.IndexBytes
}

// policyReader reads policies for requests, which pay for large ones.
func (a *Appliance) policyReader(forMail bool) admission.PolicyReader {
	return admission.PolicyReader{Store: engine.Policies{PolicyStore: a.stores.Mailbox}, ForMail: forMail, LookupMemory: memoryPerSource(a.config)}
}

// policiesForClients returns the store for the calls that set and show policies.
func (a *Appliance) policiesForClients() didcomm.Policies {
	return struct {
		admission.PolicyReader
		policyWriter
	}{a.policyReader(false), policyWriter{a.stores.Mailbox, a.owners, a.dispatch}}
}

// policiesForMail returns the store for deciding about messages, which keeps their policies from being evicted.
func (a *Appliance) policiesForMail() dispatch.Store {
	return struct {
		admission.PolicyReader
		noteStore
	}{a.policyReader(true), a.stores.Mailbox}
}

// limitsFor returns the limits of this relay for the mail of an owner, in the protocol that its DID belongs to.
func (a *Appliance) limitsFor(owner did.ID) policy.Constraints {
	if a.openPayload != nil && owner.Method() == directory.Method {
		return openpayload.Ceilings(a.config.OpenPayload.TTL)
	}
	return policy.Constraints{CacheSeconds: max(int64(a.lifetimeFor(owner)/time.Second), 1), MaxEnvelopeBytes: a.config.UploadLimit}
}

// noteStore is the store of dispatch's notes. An embedded dispatch.Notes would hide the method of the same name.
type noteStore interface {
	dispatch.Notes
	dispatch.Changes
}

// policyWriter gives the owners on the list their reserve, and tells dispatch about changes.
type policyWriter struct {
	store    engine.MailStore
	owners   ownerList // nil without a list
	dispatch *dispatch.Service
}

// SetPolicy replaces what is set for a scope.
func (w policyWriter) SetPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error {
	set := w.store.SetPolicy
	if w.owners != nil && w.owners.Names(did.ID(scope.Recipient)) {
		set = w.store.SetListedPolicy
	}
	if err := set(ctx, scope, r, from); err != nil {
		return err
	}
	w.dispatch.PolicyReplaced(scope)
	return nil
}

// newSlots limits deliveries to other relays, so that slow relays elsewhere cannot block deposits
// here. Their envelopes also count towards the memory of all requests. They use at most a quarter of
// it, and the envelopes of one source an eighth, or what the largest envelope needs, whichever is more.
func newSlots(c config.Config) *deliver.Slots {
	share := max(c.MemoryBudget/8, membudget.MinLimit(c.UploadLimit))
	return deliver.NewSlots(c.MaxDeliveries, deliver.Memory{
		Budget:    membudget.NewBudget(max(c.MemoryBudget/4, membudget.MinTotal(share))),
		PerClient: share,
		// The limit is doubled, because a delivery that was ended for another frees its memory a moment later.
		Waiting: quota.Limit{Name: "deliveries", Max: 2 * memoryPerSource(c)},
	})
}

// newOutbound delivers envelopes to other relays, and to mailboxes of this one.
func newOutbound(c config.Config, mail *mailbox.Service, slots *deliver.Slots) *deliver.Service {
	return &deliver.Service{
		Mailbox:      mail,
		Courier:      newCourier(c),
		Slots:        slots,
		OwnEndpoints: ownEndpoints(c),
	}
}

func newCourier(c config.Config) *safehttp.Courier {
	return safehttp.NewCourier(safehttp.Options{Proxy: c.TorProxy, OnlyTor: wayForClients(c).OnlyTor, Private: c.DeliverPrivate, OwnHost: ownHost(c)})
}
