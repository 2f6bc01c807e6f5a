// Package payloads has the HTTP calls of OpenPayload: for the relay, the cache, the archive and the directory.
// docs/openpayload.md describes them.
//
// It decodes requests, calls the packages below openpayload, and encodes their results.
package payloads

import (
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/live"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/proof"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/relay"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// API answers the calls of OpenPayload. It is safe for concurrent use.
type API struct {
	Relay     *relay.Service
	Directory *directory.Directory
	Parcels   *parcel.Store
	Proofs    *proof.Verifier
	Charge    api.Charger

	PrivateRules bool // senders see the constraints of a recipient, and not its rules

	Live       *live.Hub // nil if live receive is off
	LiveOpen   bool      // clients need no token
	LiveLimits func(*http.Request) []quota.Limit
}

// Routes returns all calls. Ids of devices may contain slashes, so they are the rest of their paths.
func (a *API) Routes() (routes []api.Route) {
	add := func(class ratelimit.Class, call string, h api.Handler) {
		method, path, _ := strings.Cut(call, " ")
		routes = append(routes, api.Route{Method: method, Path: path, Class: api.ChargedByHandler, Handler: coded(class, a.Charge(class, h))})
	}
	add(ratelimit.Deposit, "POST "+openpayload.RelayPath, a.send(false))
	add(ratelimit.Deposit, "POST "+openpayload.ArchivePath, a.send(true))
	for call, h := range a.reads() {
		add(ratelimit.Read, call, h)
	}
	return routes
}

// reads returns the calls that cost one read each.
func (a *API) reads() map[string]api.Handler {
	calls := map[string]api.Handler{
		"GET /ws/:did/*device":             a.receiveLive,
		"GET /live/:token/ws/:did/*device": a.receiveLive,

		"GET /registration-status/:did":    a.registrationStatus,
		"GET /resolve/:did":                a.resolve,
		"GET /delivery-resolution/:target": a.resolveBound(a.deliveryResolution),
		"POST /register-did/prepare":       a.prepareRegistration,
		"POST /register-did":               a.register,

		"GET /dids/:did/nonces":   a.nonces,
		"POST /dids/:did/*part":   a.change,
		"PUT /dids/:did/*part":    a.change,
		"PATCH /dids/:did/*part":  a.change,
		"DELETE /dids/:did/*part": a.change,
		"DELETE /dids/:did":       a.change,

		"GET /persona-operators/:did/nonce":              a.nonces,
		"GET /personas/:name":                            a.persona,
		"POST /personas/:name/named/prepare":             a.preparePersona,
		"PUT /personas/:name/named":                      a.setPersona,
		"POST /personas/:name/dns-challenges":            a.challenge,
		"POST /personas/:name/dns-challenges/:id/verify": a.verifyPersona,
		"PUT /personas/:name":                            a.setPersona,
	}
	for _, name := range []openpayload.Shelf{openpayload.Cache, openpayload.Archive} {
		s, path := shelf{a, name}, "/"+string(name)
		calls["GET "+path+"/summary/:did"] = s.summary
		calls["GET "+path+"/summary/:did/*device"] = s.summary
		calls["GET "+path+"/message/:did/:id"] = s.message
		calls["GET "+path+"/chunks/:did/:id"] = s.chunks
		calls["POST "+path+"/ack"] = s.acknowledge
	}
	return calls
}

// object is a JSON object in an answer.
type object = map[string]any

// deviceIn returns the device in the path, or "".
func deviceIn(r *http.Request) string { return strings.TrimPrefix(r.PathValue("device"), "/") }
