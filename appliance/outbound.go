package appliance

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/appliance/outbound"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// newSlots limits deliveries to other relays, so that slow relays elsewhere cannot block deposits
// here. Their envelopes also count towards the memory of all requests. They use at most a quarter of
// it, and the envelopes of one source an eighth, or what the largest envelope needs, whichever is more.
func newSlots(c config.Config) *outbound.Slots {
	share := max(c.MemoryBudget/8, membudget.MinLimit(c.UploadLimit))
	return outbound.NewSlots(c.MaxDeliveries, outbound.Memory{
		Budget:    membudget.NewBudget(max(c.MemoryBudget/4, membudget.MinTotal(share))),
		PerClient: share,
		// Twice as much, because a delivery that was ended for another frees its memory a moment later.
		Waiting: quota.Limit{Name: "deliveries", Max: 2 * memoryPerSource(c)},
	})
}

// newOutbound delivers envelopes to other relays, and to mailboxes of this one.
func newOutbound(c config.Config, mail *mailbox.Service, slots *outbound.Slots) *outbound.Service {
	return &outbound.Service{
		Mailbox:      mail,
		Courier:      newCourier(c),
		Slots:        slots,
		OwnEndpoints: ownEndpoints(c),
	}
}

func newCourier(c config.Config) *egress.Courier {
	return egress.NewCourier(egress.Options{Proxy: c.TorProxy, OnlyTor: wayForClients(c).OnlyTor, Private: c.DeliverPrivate, OwnHost: ownHost(c)})
}

// ownHost returns the host of the public URL, or "".
func ownHost(c config.Config) string {
	e, err := egress.ParseEndpoint(c.PublicURL)
	if err != nil {
		return ""
	}
	return e.Host
}

// ownEndpoints returns the endpoints of this relay, with and without the base path. They come from the
// settings, because a client chooses the Host header.
func ownEndpoints(c config.Config) (own []egress.Endpoint) {
	bases := []string{strings.TrimSuffix(c.PublicURL, c.BasePath)}
	if c.OnionName != "" {
		bases = append(bases, "http://"+c.OnionName)
	}
	for _, endpoint := range c.FurtherEndpoints() {
		bases = append(bases, strings.TrimSuffix(endpoint, c.BasePath))
	}
	for _, base := range bases {
		for _, path := range []string{"", c.BasePath} {
			if e, err := egress.ParseEndpoint(base + path); err == nil {
				own = append(own, e)
			}
		}
	}
	return own
}
