package didcomm

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"net/http"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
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

// errNoProof means that a request for a policy lacks the proof of its owner.
var errNoProof = errors.New("did, challenge, signature and audience are required")

// policyRoutes returns the calls for delivery policies.
func (a *API) policyRoutes() []api.Route {
	if a.Policies == nil {
		return nil
	}
	var routes []api.Route
	for _, path := range []string{"/delivery-policies/dids/:did", "/delivery-policies/personas/:persona"} {
		routes = append(routes,
			api.Route{Method: http.MethodGet, Path: path, Class: ratelimit.Read, Handler: a.askingForProof(a.policy)},
			api.Route{Method: http.MethodHead, Path: path, Class: ratelimit.Read, Handler: a.askingForProof(a.policy)},
			api.Route{Method: http.MethodPut, Path: path, Class: ratelimit.Read, Handler: a.setPolicy},
			api.Route{Method: http.MethodDelete, Path: path, Class: ratelimit.Read, Handler: a.clearPolicy},
			api.Route{Method: http.MethodGet, Path: path + "/ceilings", Class: ratelimit.Read, Handler: a.askingForProof(a.policyCeilings)},
			api.Route{Method: http.MethodHead, Path: path + "/ceilings", Class: ratelimit.Read, Handler: a.askingForProof(a.policyCeilings)},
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

// askingForProof answers errNoProof from h. Each read of a wallet gets that answer first, so it is no *api.Error:
// holdmail status would list it among the refused requests.
func (a *API) askingForProof(h api.Handler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Cache-Control", "no-store")
		if err := h(w, r); !errors.Is(err, errNoProof) {
			return err
		}
		reason := "only its owner can read a policy"
		if a.Serves != nil {
			reason = "this relay is for the owners on its list"
		}
		return api.JSON(w, http.StatusBadRequest, map[string]string{"error": errNoProof.Error() + ", because " + reason})
	}
}

// policy returns the delivery policy of a DID or a persona.
func (a *API) policy(w http.ResponseWriter, r *http.Request) error {
	record, err := a.requestedPolicy(r)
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

// policyReader returns the DID in the path of a GET, or else the one in the query, or "". The query must prove
// control of the DID, unless its policies are public.
func (a *API) policyReader(r *http.Request) (did.ID, error) {
	query := r.URL.Query()
	name := r.PathValue("did")
	if name == "" {
		name = query.Get("did")
	}
	isPublic := a.Serves == nil && a.IsPublic != nil && (name == "" || a.IsPublic(did.ID(name)))
	if !isPublic {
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

// provenReader returns the owner that has made a proof.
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

// policyCeilings returns the limits that may lower those in the policy of a DID or a persona. A client that may read
// the policy may read these.
func (a *API) policyCeilings(w http.ResponseWriter, r *http.Request) error {
	owner, err := a.policyReader(r)
	if err != nil {
		return err
	}
	if owner == "" {
		return badRequest("did is required, because the ceilings of a persona depend on the recipient")
	}
	persona, err := personaIn(r)
	if err != nil {
		return policyError(err)
	}
	ceilings, err := a.ceilingsOf(r.Context(), owner, persona)
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, ceilings)
}

// ceilingsOf returns the ceilings of an owner or, if persona is not "", of that persona.
func (a *API) ceilingsOf(ctx context.Context, owner did.ID, persona string) (c policy.Ceilings, err error) {
	if a.RelayLimits != nil {
		c.Relay = a.RelayLimits(owner)
	}
	if persona == "" {
		return c, nil
	}
	own, err := a.record(ctx, storage.PolicyScope{Recipient: string(owner)})
	if err != nil {
		return c, err
	}
	c.Recipient = constraintsOf(own)
	c.Persona, err = a.registration(ctx, persona, owner)
	if err != nil || c.Persona.Operator == "" || c.Persona.Operator == owner {
		return c, err
	}
	// The constraints that the operator has set apply to all recipients, even to those that may not read its rules.
	operators, err := a.record(ctx, storage.PolicyScope{Recipient: string(c.Persona.Operator), Persona: persona})
	set := policy.Record{Constraints: new(constraintsOf(operators))}
	c.Persona.Constraints = policy.Choose(&set, nil, c.Persona.Constraints, policy.Message{}).Constraints
	return c, err
}

// registration returns the registration that applies to a persona of an owner. The owner "" stands for any.
func (a *API) registration(ctx context.Context, persona string, owner did.ID) (policy.Registration, error) {
	switch {
	case persona == "":
	case a.Registration != nil:
		return a.Registration(ctx, persona, owner)
	case a.OperatorOf != nil:
		operator, err := a.OperatorOf(ctx, persona, owner)
		return policy.Registration{Operator: operator, Active: operator != ""}, err
	}
	return policy.Registration{}, nil
}

// policyOwner is like servedOwner for a proof that claims a DID. If the path names a persona that this DID operates,
// policyOwner also accepts the signature of a controller key.
func (a *API) policyOwner(r *http.Request, claimed string, proof auth.Redeemed) (did.ID, error) {
	owner, refused := a.servedOwner(r.Context(), proof)
	if !errors.Is(refused, auth.ErrSignature) {
		return owner, refused
	}
	// After ErrSignature, the DID, the challenge and the audience are known to be valid.
	owner = did.ID(claimed).Canonical()
	persona, _ := personaIn(r) // a wrong name gives "", which has no registration
	registered, err := a.registration(r.Context(), persona, owner)
	if err != nil {
		return "", err
	}
	if registered.Operator != owner || !slices.ContainsFunc(registered.Controllers, proof.SignedWith) {
		return "", refused
	}
	return owner, a.checkServed(owner)
}

// checkRegistration returns an error if the registration of a persona forbids a change of its record. p is the new
// policy, or nil.
func (a *API) checkRegistration(ctx context.Context, scope storage.PolicyScope, p *policy.Policy) error {
	registered, err := a.registration(ctx, scope.Persona, did.ID(scope.Recipient))
	switch {
	case err != nil || registered.Operator == "":
		return err
	case string(registered.Operator) != scope.Recipient:
		return a.checkNonOperator(ctx, scope, p)
	case p == nil:
		return nil
	case !registered.Active:
		return refusal(http.StatusUnprocessableEntity, mailbox.PersonaNotActive, "this persona has expired: renew it before you set its policy")
	}
	return registered.Check(p)
}

// checkNonOperator refuses a change by another DID than the operator. A DID that has a record from before the operator
// got the persona may replace it by one without a policy, because that record can still apply to its own mail.
func (a *API) checkNonOperator(ctx context.Context, scope storage.PolicyScope, p *policy.Policy) error {
	if p == nil {
		if old, err := a.record(ctx, scope); err != nil || old.Revision > 0 {
			return err
		}
	}
	return refusal(http.StatusForbidden, "not_persona_operator", "this persona is registered in the directory, so only its operator sets its policy")
}

// publicPersona returns the record of a persona for a client that names no owner. A registered persona has its
// operator's record. Any other has an empty one, whoever uses its name.
func (a *API) publicPersona(ctx context.Context, name string) (storage.PolicyRecord, error) {
	registered, err := a.registration(ctx, name, "")
	if err != nil || registered.Operator == "" {
		return storage.PolicyRecord{}, err
	}
	return a.record(ctx, storage.PolicyScope{Recipient: string(registered.Operator), Persona: name})
}

// reportPolicies tells an owner what waits for other relays, and what has failed. It accepts only proofs for this relay.
func (a *API) reportPolicies(w http.ResponseWriter, r *http.Request) error {
	s, redeemed, err := a.readSigned(r, signedRequestLimit)
	if err != nil {
		return err
	}
	if s.proof.Audience == "" {
		return a.errNoAudience()
	}
	withLosses, err := s.wantsLosses()
	if err != nil {
		return err
	}
	owner, err := a.Verifier.Verify(r.Context(), redeemed)
	if err != nil {
		return err
	}
	report, err := a.Report(r.Context(), owner)
	if err != nil {
		return err
	}
	report.Targets, report.DeadLetters = append([]status.Target{}, report.Targets...), append([]status.DeadLetters{}, report.DeadLetters...)
	w.Header().Set("Cache-Control", "no-store")
	return api.JSON(w, http.StatusOK, struct {
		status.Routes
		Losses json.RawMessage `json:"losses,omitempty"`
	}{report, a.lossesOf(r.Context(), withLosses, owner)})
}
