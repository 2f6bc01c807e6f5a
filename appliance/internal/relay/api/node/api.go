// Package node answers the calls that a wallet makes to its Archon node, by passing them on
// to one. With it a wallet needs a single URL for its node and its mailbox.
//
// It passes on the calls in Routes and no others. It does not know what they mean, except for the look-up
// of a DID: it answers for a did:peer:2 itself, and tests the node with a look-up.
package node

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// Options say which node answers, and what it may cost this relay.
type Options struct {
	URL         string // of the node, http or https, without a trailing slash
	UploadLimit int64  // maximum size of a request's body, in bytes
	MaxCalls    int    // that the node answers at the same time
	MaxWaiting  int    // calls that wait, of which one client may have half; 0 means twice MaxCalls

	// Way says whether the node is called through Tor.
	Way outgoing.Rule

	// Patience is how long a call waits in all if a budget or the node refuses it with 429. If it is above
	// zero, all calls are charged by Charge. Otherwise the router charges those without a body.
	Patience time.Duration

	// IdleTimeout ends a call on which no byte moves, also while the node prepares its answer.
	IdleTimeout time.Duration

	// Limits returns the limits that a call counts towards, besides MaxCalls.
	Limits func(*http.Request) []quota.Limit
	// Charge charges the calls of a class to the budgets of the client.
	Charge api.Charger
}

// API passes calls on to a node. It is safe for concurrent use.
type API struct {
	Options
	transport *http.Transport
	slots     *slots
	health    health
	name      string // of this relay in the header Via, by which it recognizes its own requests
}

// New returns an API. It makes no request, so the node may start later.
func New(o Options) *API {
	s := newSlots(o.MaxCalls)
	s.maxWaiting = cmp.Or(int64(o.MaxWaiting), s.maxWaiting)
	return &API{
		Options:   o,
		transport: newTransport(o.Way),
		slots:     s,
		name:      "holdmail-" + rand.Text()[:8],
	}
}

// Routes returns the calls that are passed on: those about DIDs and files that the gateway of the Archon reference
// answers without an admin key, apart from the list of events, which is for explorers.
// Each call with GET is also available with HEAD.
func (a *API) Routes() []api.Route {
	var routes []api.Route
	for _, path := range []string{
		"/api/v1/ready",
		"/api/v1/version",
		"/api/v1/status",
		"/api/v1/registries",
		lookupPath,
		"/api/v1/did/:did/genesis",
		"/api/v1/controllers/:did/assets",
		"/api/v1/block/:registry/:block", // a height, a hash or the word latest
		"/api/v1/search",
		"/api/v1/ipfs/json/:cid",
		"/api/v1/ipfs/text/:cid",
		"/api/v1/ipfs/data/:cid",
		"/api/v1/ipfs/stream/:cid",
		"/1.0/identifiers/:did", // as a Universal Resolver has it
		"/1.0/identifiers/:did/data",
		"/1.0/identifiers/:did/registration",
	} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			routes = append(routes, a.lookup(method, path))
		}
	}
	for _, path := range []string{
		"/api/v1/did",
		"/api/v1/did/generate",
		"/api/v1/dids",
		"/api/v1/dids/export",
		"/api/v1/dids/versions",
		"/api/v1/query",
		"/api/v1/ipfs/json",
		"/api/v1/ipfs/text",
		"/api/v1/ipfs/data",
		"/api/v1/ipfs/stream",
	} {
		routes = append(routes, a.post(path))
	}
	return routes
}

// lookup returns the route of a call without a body.
func (a *API) lookup(method, path string) api.Route {
	if a.Patience == 0 {
		return api.Route{Method: method, Path: path, Class: ratelimit.Read, Handler: a.patiently(path)}
	}
	return api.Route{Method: method, Path: path, Class: api.ChargedByHandler, Handler: a.patiently(path, ratelimit.Read)}
}

// post returns the route of a call with a body. It is charged as a read, and as a deposit for the body. Some
// of these calls are searches: their bodies are small, and their answers are not.
func (a *API) post(path string) api.Route {
	return api.Route{Method: http.MethodPost, Path: path, Class: api.ChargedByHandler, Handler: a.patiently(path, ratelimit.Read, ratelimit.Deposit)}
}

// Rules returns the responses to errors that have no status of their own.
func (a *API) Rules() []api.Rule {
	return []api.Rule{
		{Is: errBusy, Answer: unavailable(errBusy.Error())},
		{Is: membudget.ErrBusy, Answer: unavailable(membudget.ErrBusy.Error())},
		{Is: membudget.ErrPreempted, Answer: unavailable(membudget.ErrPreempted.Error())},
	}
}

func unavailable(message string) api.Error {
	return api.Unavailable(message, 10*time.Second)
}
