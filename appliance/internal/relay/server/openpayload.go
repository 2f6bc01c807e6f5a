package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/payloads"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/live"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/proof"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/relay"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// openPayload has the parts of OpenPayload that keep state. A nil *openPayload is off.
type openPayload struct {
	directory *directory.Directory
	parcels   *parcel.Store
	services  *services.Directory
	live      *live.Hub // nil if live receive is off
}

// newOpenPayload returns nil if OpenPayload is off. Otherwise it also lets the rest of the relay resolve its DIDs.
func (a *Appliance) newOpenPayload() *openPayload {
	c := a.config.OpenPayload
	if !c.On {
		return nil
	}
	records := table.Table{Rows: a.stores.Rows}
	p := &openPayload{
		directory: &directory.Directory{
			Table: records, MaxDIDs: c.MaxDIDs, Now: a.stores.Now, Deleted: a.forgetDID, Released: a.forgetOperator,
			DNS: directory.NewDNS(c.DNS, a.log),
		},
		parcels: parcel.New(parcel.Options{
			Table: table.Table{Rows: a.stores.ParcelRows}, Window: c.Window, Now: a.stores.Now, Log: a.log,
			Caps: parcel.Caps{All: c.MaxBytes, Box: c.MaxBytes / 2, Staged: c.MaxBytes / 2, Source: c.MaxBytes / 4, Unaddressed: c.MaxBytes / 8},
		}),
	}
	if wayForClients(a.config).OnlyTor {
		p.directory.DNS = directory.HiddenDNS()
	}
	p.parcels.Expired = a.losses.ParcelExpired
	if a.owners != nil {
		p.directory.Serves = a.owners.Keeps
	}
	if c.Live != "off" {
		p.live = live.NewHub(max(a.connections/16, 1))
	}
	a.resolvers.Methods = slices.Insert(a.resolvers.Methods, 0, resolve.Method{Name: directory.Method, Resolver: p.directory})
	a.resolvers.local = map[string]services.Resolver{directory.Method: p.directory}
	p.services = newDirectory(a.config, a.resolvers)
	if p.services.Endpoints == nil {
		p.services.Endpoints = loopbackEndpoints(a.config)
	}
	if a.stores.Peers == nil { // other relays may have uploads in progress
		if err := p.parcels.RemoveUploads(context.Background()); err != nil {
			a.log.Warn("unfinished OpenPayload messages could not be removed yet", "cause", err)
		}
	}
	return p
}

// loopbackEndpoints returns the URLs of a relay without a public name, so that it can be tried on one machine.
func loopbackEndpoints(c config.Config) []safehttp.Endpoint {
	scheme := "http"
	if c.HTTPS.On() {
		scheme = "https"
	}
	return []safehttp.Endpoint{{Scheme: scheme, Host: "localhost", Port: c.Port}, {Scheme: scheme, Host: "127.0.0.1", Port: c.Port}}
}

// url returns the URL that clients give their tools.
func (p *openPayload) url() string { return p.services.Endpoints[0].String() }

// payloads returns a function that returns the calls of OpenPayload, for one of the relay's endpoints.
func (a *Appliance) payloads(budgets *admission.Admission) func(endpoint string) api.Table {
	c, p, peers := a.config.OpenPayload, a.openPayload, a.stores.Peers
	if p == nil {
		return func(string) api.Table { return api.Table{} }
	}
	budgets = budgets.Apart(openPayloadClass, openpayload.MaxEnvelopeBytes)
	served := withFurther(*p.services, a.config, a.config.FurtherEndpoints()...)
	isServed := func(url string) bool {
		place, _ := served.At(url) // only other places have errors
		return place.Here
	}
	calls := payloads.API{
		Relay:     a.payloadRelay(budgets, p.url()),
		Proofs:    &proof.Verifier{Directory: p.directory, IsHere: isServed, Now: a.stores.Now, Started: a.counters.started, HasUnlisted: p.parcels.HasUnlisted},
		Directory: p.directory, Parcels: p.parcels, Charge: budgets.Charge, PrivateRules: a.owners != nil,
	}
	p.parcels.Skipped = a.dispatch.Skipped
	if p.live != nil {
		calls.Live, calls.LiveOpen, calls.LiveLimits = p.live, c.Live == "open", admission.Quota(p.live.Max()).Limits
	}
	if peers != nil {
		calls.Proofs.Peers = peers
	}
	if peers != nil && p.live != nil {
		peers.Hear(cachedTopic, calls.Relay.PushCached)
	}
	return func(endpoint string) api.Table {
		named := calls
		if endpoint != a.config.Endpoint() {
			named.Relay = a.payloadRelay(budgets, cmp.Or(strings.TrimSuffix(endpoint, a.config.BasePath), unnamedURL))
		}
		if slices.Contains(a.config.FurtherEndpoints(), endpoint) {
			named.Relay.Services = withFurther(*p.services, a.config, endpoint)
		}
		return api.Table{Routes: named.Routes()}
	}
}

// cachedTopic is the topic of the message that a relay has put a parcel into the cache.
const cachedTopic = "cached"

// payloadRelay returns what accepts the envelopes of OpenPayload, and names this relay by url.
func (a *Appliance) payloadRelay(budgets *admission.Admission, url string) *relay.Service {
	c, p := a.config.OpenPayload, a.openPayload
	return &relay.Service{
		Directory: p.directory, Parcels: p.parcels, Policies: a.dispatch, Followup: a.dispatch, Services: p.services,
		Ceilings: openpayload.Ceilings(c.TTL), URL: url, Charge: budgets.ChargeRest, StepsLeftOut: a.dispatch.StepsLeftOut,
		NoRoom: a.losses.ParcelRefused, Live: p.live, LiveCopy: c.LiveCopy, Cached: func(text []byte) { a.stores.Peers.Tell(cachedTopic, text) },
	}
}

// openPayloadClass begins the names of the classes that OpenPayload is charged to.
const openPayloadClass ratelimit.Class = "openpayload "

func openPayloadBudgets(c config.Config) map[ratelimit.Class]ratelimit.Budget {
	all := map[ratelimit.Class]ratelimit.Budget{}
	for class, n := range map[ratelimit.Class]int64{ratelimit.Read: c.OpenPayload.Calls, ratelimit.Deposit: c.OpenPayload.SendBytes} {
		b := ratelimit.Budget{PerSource: n, Global: 4 * n, Reserve: n, Window: c.RateWindow}
		all[openPayloadClass+class] = b
		b.OwnSources = true
		all[admission.ByOnion(openPayloadClass+class)] = b
	}
	return all
}

// forgetDID removes the delivery policy and the messages of a DID that was deleted.
func (a *Appliance) forgetDID(ctx context.Context, r *directory.Record) {
	err := a.clearPolicy(ctx, storage.PolicyScope{Recipient: r.DID})
	if err := errors.Join(err, a.openPayload.parcels.Drop(context.WithoutCancel(ctx), r.Box)); err != nil {
		a.log.Warn("the policy or the messages of a deleted DID could not be removed", "cause", err)
	}
}

// forgetOperator ends the policy that the former operator of a persona has set for it.
func (a *Appliance) forgetOperator(ctx context.Context, p directory.Persona) {
	if err := a.clearPolicy(ctx, storage.PolicyScope{Recipient: p.Operator, Persona: p.Name}); err != nil {
		a.log.Warn("the policy of a persona's former operator could not be removed", "cause", err)
	}
}

// clearPolicy removes the policy and the constraints of a scope.
func (a *Appliance) clearPolicy(ctx context.Context, scope storage.PolicyScope) error {
	set, err := engine.Policies{PolicyStore: a.stores.Mailbox}.ReadPolicies(ctx, storage.PolicyRead{}, scope)
	if err != nil || len(set[0].Document) == 0 {
		return err
	}
	defer a.dispatch.PolicyReplaced(scope)
	return a.stores.Mailbox.SetPolicy(context.WithoutCancel(ctx), scope, storage.PolicyRecord{Revision: set[0].Revision + 1}, storage.Source{})
}

// run removes what has expired until ctx ends. Then it ends the live sessions.
func (p *openPayload) run(ctx context.Context) {
	if p == nil {
		return
	}
	p.parcels.Run(ctx)
	if p.live != nil {
		p.live.Close()
	}
}

func (p *openPayload) status(ctx context.Context) *status.OpenPayload {
	if p == nil {
		return nil
	}
	dids, errDIDs := p.directory.Used(ctx)
	all, staged, errBytes := p.parcels.Usage(ctx)
	return &status.OpenPayload{
		DIDs: dids, MaxDIDs: p.directory.MaxDIDs, Bytes: all, MaxBytes: p.parcels.Caps.All, StagedBytes: staged,
		Problem: text(cmp.Or(errDIDs, errBytes)),
	}
}
