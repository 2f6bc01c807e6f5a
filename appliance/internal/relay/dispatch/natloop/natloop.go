// Package natloop keeps mail for an earlier domain in this relay, if only a router without NAT loopback keeps the relay from
// reaching itself by that name.
//
// It leaves the test of the router to package natprobe.
package natloop

import (
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/natprobe"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// Domains are the earlier domains of a relay.
type Domains struct {
	Endpoints []safehttp.Endpoint
	Names     map[did.ID]safehttp.Endpoint // the relay's DIDs at these domains
	MainHost  string
	Rule      outgoing.Rule
	Probe     natprobe.Probe
}

// isBlocked reports whether an endpoint leads here, and the router keeps this relay from reaching it.
func (d *Domains) isBlocked(ctx context.Context, to safehttp.Endpoint) bool {
	_, isEarlier := deliver.LabelsAt(d.Endpoints, to)
	return isEarlier && d.Probe(ctx, d.Rule, to.String(), d.MainHost)
}

// Outbound also stores the envelopes for an endpoint that is blocked.
type Outbound struct {
	*deliver.Service
	Domains *Domains
}

// Deliver implements didcomm.Outbound.
func (o Outbound) Deliver(ctx context.Context, endpoint string, packed []byte, limits ...quota.Limit) ([]string, error) {
	if to, err := safehttp.ParseEndpoint(endpoint); err == nil && !slices.Contains(o.OwnEndpoints, to) && o.Domains.isBlocked(ctx, to) {
		to.Host = o.Domains.MainHost
		endpoint = to.String()
	}
	return o.Service.Deliver(ctx, endpoint, packed, limits...)
}

// Directory also finds a service here if its DID or its first endpoint is blocked.
type Directory struct {
	dispatch.Directory
	Domains *Domains
}

// Locate implements dispatch.Directory.
func (d Directory) Locate(ctx context.Context, t policy.Target, step string) (services.Place, error) {
	id := did.ID(t.ServiceDID)
	if to, isEarlier := d.Domains.Names[id]; isEarlier && d.Domains.isBlocked(ctx, to) {
		return (&services.Directory{Names: []did.ID{id}}).Locate(ctx, t, step)
	}
	place, err := d.Directory.Locate(ctx, t, step)
	if len(place.Endpoints) > 0 && d.Domains.isBlocked(ctx, place.Endpoints[0]) {
		return services.Place{Here: true}, nil
	}
	return place, err
}
