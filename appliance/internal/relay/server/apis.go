package server

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/status"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/didcomm"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/invitation"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/node"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/onionprivacy"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/natloop"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/relay"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
)

// newRouter returns what passes each request to its call. While the onion name is private, the local network, Tor and the
// Internet have calls of their own.
func (a *Appliance) newRouter(budgets *admission.Admission) http.Handler {
	c := a.config
	router := func(tables []api.Table) http.Handler {
		return api.Router(c.BasePath, a.requestLog, budgets.Charge, tables...)
	}
	mail, hooks, form := a.apis(budgets), a.hooks(budgets), a.form()
	tables := append(mail(c.Endpoint(), form), hooks(hookURL(c)))
	own, links := router(tables), a.shortLinks(budgets.Charge)
	named := onionprivacy.Domains{Main: own, Further: map[string]http.Handler{}}
	for _, endpoint := range c.FurtherEndpoints() {
		u, _ := url.Parse(endpoint) // the settings are valid
		named.Further[u.Hostname()] = router(append(mail(endpoint, form), hooks(strings.TrimSuffix(endpoint, c.BasePath))))
	}
	if !addresses.OnionIsPrivate(c) {
		return invitation.WithShortLinks(c.BasePath, tables, named, links)
	}
	unnamedHooks := hooks("") // only those who know a hook or the token get an answer
	unnamed := mail("", nil)  // a form would show whose relay this is
	sides := onionprivacy.Sides{
		OwnNetwork:   named,
		Tor:          own,
		Internet:     router(append(onionprivacy.ForInternet(unnamed), unnamedHooks)),
		ForeignPage:  router(append(onionprivacy.ForForeignPage(unnamed), unnamedHooks)),
		OnionName:    cmp.Or(c.OnionName, onionOfGateway(c)),
		ClientHeader: c.ForwardingHeader,
	}
	// renamed returns the calls of a relay with one endpoint, which show its other names as that one.
	renamed := func(endpoint string, hooks api.Table) http.Handler {
		return router(append(onionprivacy.Renaming(mail(endpoint, form), otherNames(c, endpoint)), hooks))
	}
	// A forwarded port makes a stranger look like a neighbour, so the local network learns no name that it has not called.
	switch onion := addresses.OutsideEndpoint(c); {
	case onion != c.Endpoint(): // the public URL is a local one
		local := onionprivacy.Domains{Main: onionprivacy.Hidden(renamed("", hooks(hookURL(c)))), Further: map[string]http.Handler{}}
		if status.KindOf(c.PublicURL) == status.LocalNetwork {
			local.Further[ownHost(c)] = renamed(c.Endpoint(), hooks(hookURL(c)))
		}
		sides.OwnNetwork, sides.Tor = local, renamed(onion, unnamedHooks)
	case !isBehindGateway(c):
		sides.OwnNetwork = onionprivacy.Hidden(renamed("", hooks(hookURL(c))))
	}
	return invitation.WithShortLinks(c.BasePath, tables, sides, links)
}

// apis returns a function that returns the calls of the relay, apart from those for webhooks. In them the relay names
// itself by endpoint, which may be "". The calls for all endpoints share their state and their budgets.
func (a *Appliance) apis(budgets *admission.Admission) func(endpoint string, form api.Handler) []api.Table {
	mail := a.newMailbox(budgets)
	deliveries := newOutbound(a.config, mail, a.forwarding)
	var node api.Table
	if a.config.NodeURL != "" {
		node = a.node(budgets)
	}
	payloads := a.payloads(budgets)
	return func(endpoint string, form api.Handler) []api.Table {
		return []api.Table{a.didcomm(mail, deliveries, endpoint, form), {Routes: nameRoutes(endpoint)}, {Routes: a.gatekeeperRoutes()}, node, payloads(endpoint)}
	}
}

func (a *Appliance) newMailbox(budgets *admission.Admission) *mailbox.Service {
	mail := &mailbox.Service{
		Store:         a.stores.Mailbox,
		MaxRecipients: a.config.MaxRecipients,
		Waiters:       a.waiters,
		Recent:        a.newRecent(),
		Receipts:      a.stores.Receipts,
		Charge:        budgets.ChargeRest,
		Arrived:       a.notifications.MailArrived,
		Fetched:       a.notifications.OnFetch(),
		NoRoom:        a.losses.MailRefused,
		Handed:        a.losses.Fetched,
		Policies:      a.dispatch,
		Followup:      a.dispatch,
		StepsLeftOut:  a.dispatch.StepsLeftOut,
		Owners:        a.owners,
		StoreTTL:      a.config.MessageTTL,
		OwnerTTL:      a.config.OwnerTTL,
	}
	if server := a.stores.Server; server != nil {
		mail.Confirm = server.Confirm
	}
	mail.Ordinary = a.stores.Ordinary
	return mail
}

func (a *Appliance) didcomm(mail *mailbox.Service, deliveries *deliver.Service, endpoint string, form api.Handler) api.Table {
	verifier := &auth.Verifier{Challenges: a.stores.Challenges, Resolver: a.resolvers, Audience: endpoint}
	calls := &didcomm.API{
		Mailbox:         mail,
		Verifier:        verifier,
		Outbound:        natloop.Outbound{Service: deliveries, Domains: a.earlier},
		Policies:        a.policiesForClients(),
		Services:        natloop.Directory{Directory: newDirectory(a.config, a.resolvers), Domains: a.earlier},
		Report:          a.reportAt(endpoint),
		Losses:          a.losses.Of,
		Room:            a.roomOfSender(),
		NoteReader:      a.readers().NoteFetch,
		RelayLimits:     a.limitsFor,
		UploadLimit:     a.config.UploadLimit,
		Endpoint:        endpoint,
		Invitation:      form,
		Instance:        a.instance.Name(),
		ChallengeLimits: admission.Quota(a.config.Caps.Challenges).Limits,
		WaitLimits:      admission.Quota(a.waiters.Max()).Limits,
		DeliverLimits:   admission.Quota(a.forwarding.Max()).Limits,
		LookupLimits:    admission.Quota(resolve.MaxServiceRequests).Limits,
		TorDelay:        torDelay(a.config),
	}
	if slices.Contains(a.config.FurtherEndpoints(), endpoint) { // new DIDs get the main endpoint at every domain
		calls.Endpoint, calls.FurtherEndpoint = a.config.Endpoint(), endpoint
		verifier.MainAudience = calls.Endpoint
		named := newOutbound(a.config, mail, a.forwarding)
		named.OwnEndpoints = ownEndpoints(a.config, endpoint)
		calls.Outbound = natloop.Outbound{Service: named, Domains: a.earlier}
	}
	if a.owners != nil {
		calls.Serves = a.owners.Keeps
	}
	if a.openPayload != nil {
		calls.Registration = relay.Owners{Directory: a.openPayload.directory}.Registration
		calls.IsPublic = func(owner did.ID) bool { return owner.Method() == directory.Method }
	}
	if a.notifications.Clients != nil {
		calls.Notifications = a.notifications.Clients
	}
	return api.Table{Routes: calls.Routes(), Rules: calls.Rules()}
}

// newRecent returns what recognises repeated envelopes, also those that another relay on the same server has got.
func (a *Appliance) newRecent() *mailbox.Recent {
	const topic = "stored"
	recent := mailbox.NewRecent(a.config.ShortestTTL())
	if peers := a.stores.Peers; peers != nil {
		recent.Stored = func(text []byte) { peers.Tell(topic, text) }
		peers.Hear(topic, recent.Hear)
	}
	if server := a.stores.Server; server != nil {
		recent.LostBefore = server.LostBefore
	}
	return recent
}

// node returns the calls that a node answers. They use at most a sixteenth of the connections, and
// a quarter wait, so that a slow node leaves most connections for mail. A browser makes up to 32 calls at
// the same time, and the clients of Tor wait as one.
func (a *Appliance) node(budgets *admission.Admission) api.Table {
	maxCalls := max(a.connections/16, 1)
	a.nodeCalls = node.New(node.Options{
		URL:         a.config.NodeURL,
		Way:         wayTo(a.config, a.config.NodeURL),
		UploadLimit: a.config.UploadLimit,
		MaxCalls:    maxCalls,
		MaxWaiting:  4 * maxCalls,
		Patience:    time.Minute,
		IdleTimeout: time.Minute,
		Limits:      admission.Quota(maxCalls).Limits,
		Charge:      budgets.Apart(nodeClass, a.config.UploadLimit).Charge,
	})
	return api.Table{Routes: a.nodeCalls.Routes(), Rules: a.nodeCalls.Rules(), NoBase: true}
}
