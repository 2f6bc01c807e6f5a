package server

import (
	"context"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/hooks"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// homeComputer is a computer with a setup code. It shares neither its queue nor its limits with other home computers.
type homeComputer struct {
	setup seal.Setup
	queue *hookqueue.Service
	store hookqueue.Store
}

// maxPolls is how many calls of a home computer may wait for deliveries at the same time.
const maxPolls = 16

// openWebhooks opens the queues of the home computers, which share the connections equally.
func openWebhooks(c config.Config, stores engine.Stores, connections int) (all []homeComputer, err error) {
	n := len(c.Webhook.Setups)
	for _, setup := range c.Webhook.Setups {
		o := hookqueue.Options{
			Sealer:     setup,
			Rows:       stores.Rows,
			MaxLive:    min(c.Webhook.MaxLive, connections/8/n),
			MaxPolls:   max(maxPolls/n, 2),
			KeepLeases: setup.IsConch(),
			Topic:      "webhooks " + setup.KeyID(),
		}
		o.Store, o.Registry = stores.Webhooks(setup.ID())
		if stores.Peers != nil {
			o.Peers = stores.Peers
		}
		opened, err := hookqueue.Open(context.Background(), o)
		if err != nil {
			return nil, err
		}
		all = append(all, homeComputer{setup, opened, o.Store})
	}
	return all, nil
}

// hooks returns a function that returns the calls for webhooks. publicURL is the beginning of every hook's URL, or "" if
// that is taken from each request.
func (a *Appliance) hooks(budgets *admission.Admission) func(publicURL string) api.Table {
	if len(a.webhooks) == 0 {
		return func(string) api.Table { return api.Table{} }
	}
	o := hooks.Options{
		Unauthorized: budgets.Unauthorized,
		ClientHeader: a.config.ForwardingHeader,
		MaxBody:      a.config.Webhook.MaxBody,
		Caps:         a.config.Webhook.Caps,
		TTL:          a.config.Webhook.TTL,
	}
	for _, c := range a.webhooks {
		home := hooks.HomeComputer{Queue: c.queue, Setup: c.setup, Budgets: budgets.ForComputer(c.setup.KeyID()), TurnedAway: a.lossesOf(c)}
		if c.setup.IsConch() {
			home.Conch = c.queue
		}
		o.Computers = append(o.Computers, home)
	}
	return func(publicURL string) api.Table {
		o.PublicURL = publicURL
		calls := hooks.New(o)
		return api.Table{Routes: calls.Routes(), Rules: calls.Rules()}
	}
}

// hookURL returns the beginning of every hook's URL, or "" if the relay has no public URL.
func hookURL(c config.Config) string { return strings.TrimSuffix(c.PublicURL, c.BasePath) }

// webhookStatus returns nil if the relay accepts no webhooks.
func (a *Appliance) webhookStatus(count func(homeComputer) (hookqueue.Status, error)) *status.Webhooks {
	if len(a.webhooks) == 0 {
		return nil
	}
	var all []status.Webhooks
	for _, c := range a.webhooks {
		queued, err := count(c)
		all = append(all, status.Webhooks{
			Key:           c.setup.KeyID(),
			Deliveries:    queued.Deliveries,
			MaxDeliveries: a.config.Webhook.Caps.Deliveries,
			Bytes:         queued.Bytes,
			MaxBytes:      a.config.Webhook.Caps.Bytes,
			Oldest:        moment(queued.Oldest),
			Problem:       text(err),
		})
	}
	sum := status.AllWebhooks(all)
	if only := a.webhooks[0].setup; len(all) == 1 && only.IsConch() {
		sum.Key = only.KeyID() // a gateway has no holdmail doctor that compares it
	}
	return sum
}
