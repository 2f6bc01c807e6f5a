package didcomm

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"net/http"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/auth"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/storage"
)

// Policies is the part of a storage engine that keeps delivery policies.
type Policies interface {
	// Policies returns what was set last for each scope.
	Policies(ctx context.Context, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error)
	// Personas yields what each owner has set for its persona of this name.
	Personas(ctx context.Context, name string) iter.Seq2[storage.PolicyRecord, error]
	// SetPolicy replaces what is set for a scope. It returns a *storage.RevisionError unless the
	// revision of r is the last one plus one, and storage.ErrFull if r would exceed a cap.
	SetPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error
}

// errNoProof is how a relay with a list of owners asks for a proof.
var errNoProof = badRequest("did, challenge, signature and audience are required, because this relay is for the owners on its list")

// policyRoutes returns the calls for delivery policies.
func (a *API) policyRoutes() []api.Route {
	if a.Policies == nil {
		return nil
	}
	var routes []api.Route
	for _, path := range []string{"/delivery-policies/dids/:did", "/delivery-policies/personas/:persona"} {
		routes = append(routes,
			api.Route{Method: http.MethodGet, Path: path, Class: ratelimit.Read, Handler: a.policy},
			api.Route{Method: http.MethodHead, Path: path, Class: ratelimit.Read, Handler: a.policy},
			api.Route{Method: http.MethodPut, Path: path, Class: ratelimit.Read, Handler: a.setPolicy},
			api.Route{Method: http.MethodDelete, Path: path, Class: ratelimit.Read, Handler: a.clearPolicy},
			api.Route{Method: http.MethodGet, Path: path + "/ceilings", Class: ratelimit.Read, Handler: a.policyCeilings},
			api.Route{Method: http.MethodHead, Path: path + "/ceilings", Class: ratelimit.Read, Handler: a.policyCeilings},
		)
	}
	if a.Report != nil {
		routes = append(routes, api.Route{Method: http.MethodPost, Path: "/delivery-policies/report", Class: ratelimit.Read, Handler: a.reportPolicies})
	}
	return routes
}

// policyAnswer is the response to the calls for delivery policies. The policy is what its owner has set.
type policyAnswer struct {
	Revision    uint64          `json:"revision"`
	Policy      json.RawMessage `json:"policy,omitempty"`
	Constraints json.RawMessage `json:"constraints,omitempty"`
	Challenge   string          `json:"challenge,omitempty"`
}

// policy returns the delivery policy of a DID or a persona. On a relay with a list of owners, only the
// owner may read it.
func (a *API) policy(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Cache-Control", "no-store")
	record, err := a.requestedPolicy(r)
	if errors.Is(err, errNoProof) {
		// Each read asks this first. As an *api.Error, holdmail status would list it among the refused requests.
		return api.JSON(w, http.StatusBadRequest, map[string]string{"error": errNoProof.Message})
	}
	if err != nil {
		return policyError(err)
	}
	if len(record.Document) == 0 {
		// This is an answer, not an *api.Error: holdmail status would list it among the refused requests.
		return api.JSON(w, http.StatusNotFound, coded{Error: "there is no delivery policy", Code: "policy_not_found", Revision: &record.Revision})
	}
	if _, err := policy.ParseRecord(record.Document); err != nil {
		// The revision lets the owner replace it.
		return api.JSON(w, http.StatusConflict, coded{Error: "the delivery policy is damaged, and is ignored until it is replaced", Code: "policy_damaged", Revision: &record.Revision})
	}
	answer := policyAnswer{Revision: record.Revision}
	if err := json.Unmarshal(record.Document, &answer); err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, answer)
}

// requestedPolicy returns the record that a GET asks for.
func (a *API) requestedPolicy(r *http.Request) (storage.PolicyRecord, error) {
	owner, err := a.policyReader(r)
	if err != nil {
		return storage.PolicyRecord{}, err
	}
	persona, err := personaIn(r)
	if err != nil {
		return storage.PolicyRecord{}, err
	}
	if owner == "" {
		return a.publicPersona(r.Context(), persona)
	}
	return a.record(r.Context(), storage.PolicyScope{Recipient: string(owner), Persona: persona})
}

// record returns what was set last for a scope.
func (a *API) record(ctx context.Context, scope storage.PolicyScope) (storage.PolicyRecord, error) {
	records, err := a.Policies.Policies(ctx, scope)
	if err != nil {
		return storage.PolicyRecord{}, err
	}
	return records[0], nil
}

// policyReader returns the DID in the path of a GET, or else the one in the query, or "". On a relay with a
// list of owners, the query must prove control of the DID.
func (a *API) policyReader(r *http.Request) (did.ID, error) {
	query := r.URL.Query()
	name := r.PathValue("did")
	if name == "" {
		name = query.Get("did")
	}
	if a.Serves != nil {
		return a.provenReader(r, auth.Proof{
			DID: name, Challenge: query.Get("challenge"), Signature: query.Get("signature"), Audience: query.Get("audience"),
		})
	}
	if name == "" {
		return "", nil
	}
	id, err := did.Parse(name)
	return id.Canonical(), err
}

// provenReader returns the owner on the list that has made a proof.
func (a *API) provenReader(r *http.Request, p auth.Proof) (did.ID, error) {
	if p.DID == "" || p.Challenge == "" || p.Signature == "" || p.Audience == "" {
		return "", errNoProof
	}
	redeemed, err := a.Verifier.Redeem(r.Context(), p)
	if err != nil {
		return "", err
	}
	return a.policyOwner(r, p.DID, redeemed)
}

// personaIn returns the persona in the path, or "" if the path has none.
func personaIn(r *http.Request) (string, error) {
	name := r.PathValue("persona")
	if name == "" {
		return "", nil
	}
	return policy.ParsePersona(name)
}
