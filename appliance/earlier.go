package appliance

import (
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/dispatch"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/outbound"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/services"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// isBehindNAT reports whether an endpoint is at an earlier domain that leads here, and that the router keeps this relay
// from reaching. A proxy may pass each name to another relay, so it is false behind one.
func (a *Appliance) isBehindNAT(ctx context.Context, to egress.Endpoint) bool {
	c := a.config
	_, own := outbound.LabelsAt(ownEndpoints(c), to)
	_, served := outbound.LabelsAt(ownEndpoints(c, c.FurtherEndpoints()...), to)
	return served && !own && !c.ProxyProtocol && a.natBlocks(ctx, wayForClients(c), to.String(), ownHost(c))
}

// natOutbound also stores the envelopes for an endpoint that isBehindNAT.
type natOutbound struct {
	*outbound.Service
	relay *Appliance
}

// Deliver implements didcomm.Outbound.
func (o natOutbound) Deliver(ctx context.Context, endpoint string, packed []byte, limits ...quota.Limit) ([]string, error) {
	if to, err := egress.ParseEndpoint(endpoint); err == nil && !slices.Contains(o.OwnEndpoints, to) && o.relay.isBehindNAT(ctx, to) {
		to.Host = ownHost(o.relay.config)
		endpoint = to.String()
	}
	return o.Service.Deliver(ctx, endpoint, packed, limits...)
}

// natDirectory also finds a service here if its DID or its first endpoint isBehindNAT.
type natDirectory struct {
	dispatch.Directory
	relay *Appliance
}

// Locate implements dispatch.Directory.
func (d natDirectory) Locate(ctx context.Context, t policy.Target, step string) (services.Place, error) {
	for _, endpoint := range d.relay.config.FurtherEndpoints() {
		to, _ := egress.ParseEndpoint(endpoint) // the settings are valid
		if named := withFurther(services.Directory{}, d.relay.config, endpoint); string(named.Names[0]) == t.ServiceDID && d.relay.isBehindNAT(ctx, to) {
			return named.Locate(ctx, t, step)
		}
	}
	place, err := d.Directory.Locate(ctx, t, step)
	if len(place.Endpoints) > 0 && d.relay.isBehindNAT(ctx, place.Endpoints[0]) {
		return services.Place{Here: true}, nil
	}
	return place, err
}
