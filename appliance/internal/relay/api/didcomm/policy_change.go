package didcomm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

// policyLimit is the maximum body of a call that changes a delivery policy, in bytes. The largest valid
// policy fits if it has no white space.
const policyLimit = 2 << 20

// setPolicy replaces the delivery policy of a DID or a persona, and its constraints.
func (a *API) setPolicy(w http.ResponseWriter, r *http.Request) error {
	return a.changePolicy(w, r, a.newPolicy)
}

// clearPolicy removes the delivery policy of a DID or a persona, and its constraints. A persona remains.
func (a *API) clearPolicy(w http.ResponseWriter, r *http.Request) error {
	return a.changePolicy(w, r, func(r *http.Request, s signedRequest, scope storage.PolicyScope) (storage.PolicyRecord, error) {
		return a.withoutPolicy(r, s, scope, nil)
	})
}

// withoutPolicy returns the record for a change that leaves a scope without a policy.
func (a *API) withoutPolicy(r *http.Request, s signedRequest, scope storage.PolicyScope, document []byte) (storage.PolicyRecord, error) {
	revision, err := s.newRevision()
	if err != nil {
		return storage.PolicyRecord{}, err
	}
	return storage.PolicyRecord{Revision: revision, Document: document}, a.checkRegistration(r.Context(), scope, nil)
}

// changePolicy replaces the record of a scope by the one that record returns. It accepts only proofs for
// this relay: with any other, a hostile relay could have the mail of its own clients here sent on.
func (a *API) changePolicy(w http.ResponseWriter, r *http.Request, record func(*http.Request, signedRequest, storage.PolicyScope) (storage.PolicyRecord, error)) error {
	s, redeemed, err := a.readSigned(r, policyLimit)
	if err != nil {
		return err
	}
	next, err := s.wantsNext()
	if err != nil {
		return err
	}
	if s.proof.Audience == "" {
		return a.errNoAudience()
	}
	owner, err := a.policyOwner(r, s.proof.DID, redeemed)
	if err != nil {
		return err
	}
	scope, err := scopeOf(r, owner)
	if err != nil {
		return policyError(err)
	}
	changed, err := record(r, s, scope)
	if err == nil {
		err = a.Policies.SetPolicy(r.Context(), scope, changed, mailbox.SourceOf(r.Context()))
	}
	if err != nil {
		return policyError(err)
	}
	w.Header().Set("Cache-Control", "no-store")
	return api.JSON(w, http.StatusOK, policyAnswer{Revision: changed.Revision, Challenge: a.nextChallenge(r, next, redeemed, owner)()})
}

// scopeOf returns the scope in the path of a change by owner.
func scopeOf(r *http.Request, owner did.ID) (storage.PolicyScope, error) {
	if name := r.PathValue("did"); name != "" {
		if id, err := did.Parse(name); err != nil || id.Canonical() != owner {
			return storage.PolicyScope{}, &api.Error{Status: http.StatusForbidden, Message: "only the DID itself can change its delivery policy"}
		}
	}
	persona, err := personaIn(r)
	return storage.PolicyScope{Recipient: string(owner), Persona: persona}, err
}

// policyError returns the response to an error in a call for delivery policies. It returns errors that
// other calls have too unchanged.
func policyError(err error) error {
	if invalid, ok := errors.AsType[*policy.Error](err); ok {
		return refusal(http.StatusUnprocessableEntity, invalid.Code, invalid.Message)
	}
	if conflict, ok := errors.AsType[*storage.RevisionError](err); ok {
		e := refusal(http.StatusConflict, "policy_revision_conflict", conflict.Error())
		e.Body = coded{Error: conflict.Error(), Code: "policy_revision_conflict", Revision: &conflict.Current}
		return e
	}
	if errors.Is(err, storage.ErrFull) {
		full := tooMany("the space for delivery policies is full")
		full.Cause = err
		return &full
	}
	return err
}

// newPolicy returns the record in a request, after it has checked the record and looked up the services
// that it names.
func (a *API) newPolicy(r *http.Request, s signedRequest, scope storage.PolicyScope) (storage.PolicyRecord, error) {
	if err := admission.ChargePolicies(r.Context(), int64(len(s.policy)+len(s.constraints))); err != nil {
		return storage.PolicyRecord{}, err
	}
	text, err := s.policyRecord()
	if err != nil {
		return storage.PolicyRecord{}, err
	}
	parsed, err := policy.ParseRecord(text)
	if err != nil {
		return storage.PolicyRecord{}, err
	}
	document, err := json.Marshal(struct {
		Constraints *policy.Constraints `json:"constraints,omitempty"` // first, for constraintsOf
		Policy      *policy.Policy      `json:"policy,omitempty"`
	}{parsed.Constraints, parsed.Policy})
	if err != nil {
		return storage.PolicyRecord{}, err
	}
	if parsed.Policy == nil {
		return a.withoutPolicy(r, s, scope, document)
	}
	if err := checkScope(parsed.Policy, scope); err != nil {
		return storage.PolicyRecord{}, err
	}
	if err := a.checkRegistration(r.Context(), scope, parsed.Policy); err != nil {
		return storage.PolicyRecord{}, err
	}
	return storage.PolicyRecord{Revision: parsed.Policy.Revision, Document: document}, a.checkTargets(r, parsed.Policy)
}

// newRevision returns the revision that the client gives to a change without a policy.
func (s signedRequest) newRevision() (uint64, error) {
	n, ok := api.Int(s.revision)
	if !ok || n < 1 {
		return 0, badRequest("revision is required: the last one plus one")
	}
	return uint64(n), nil
}

// policyRecord returns the members policy and constraints as a JSON object.
func (s signedRequest) policyRecord() ([]byte, error) {
	return json.Marshal(struct {
		Policy      json.RawMessage `json:"policy,omitempty"`
		Constraints json.RawMessage `json:"constraints,omitempty"`
	}{json.RawMessage(s.policy), json.RawMessage(s.constraints)})
}

// checkScope returns an error unless p says that it is for scope.
func checkScope(p *policy.Policy, scope storage.PolicyScope) error {
	operator, err := did.Parse(p.Operator)
	if err != nil || string(operator.Canonical()) != scope.Recipient || p.Scope.Persona != scope.Persona {
		return &policy.Error{Code: policy.CodeScope, Message: "the policy is for another DID or persona than the path"}
	}
	return nil
}

const (
	// maxLookups is how many other DIDs the targets of a policy may name. Each is looked up when the
	// policy is set, and one small request must not cause thousands of others. It allows four steps with
	// 16 relays each.
	maxLookups = 64
	// lookupTimeout is how long all these lookups may take together.
	lookupTimeout = 20 * time.Second
)

// Services is the part of services.Directory that this API calls.
type Services interface {
	Here(t policy.Target) bool
	Locate(ctx context.Context, t policy.Target, step string) (services.Place, error)
}

// checkTargets returns an error if a step of the policy has a target that it cannot use.
func (a *API) checkTargets(r *http.Request, p *policy.Policy) error {
	targets, others := targetsOf(p), map[string]bool{}
	for _, t := range targets {
		if !a.Services.Here(t.Target) {
			others[t.ServiceDID] = true
		}
	}
	if len(others) > maxLookups {
		return &policy.Error{Code: policy.CodeComplex, Message: fmt.Sprintf("the targets may name at most %d DIDs besides this relay", maxLookups)}
	}
	if len(others) > 0 {
		mine := limits(a.LookupLimits, r)
		if !a.lookups.begin(mine) {
			busy := tooMany("the services of your other policies are still being looked up")
			return &busy
		}
		defer a.lookups.end(mine)
	}
	ctx, cancel := context.WithTimeout(r.Context(), lookupTimeout+a.TorDelay)
	defer cancel()
	for _, t := range targets {
		if err := a.checkTarget(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// checkTarget looks up one target.
func (a *API) checkTarget(ctx context.Context, t stepTarget) error {
	_, err := a.Services.Locate(ctx, t.Target, t.step)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, services.ErrTarget):
		return &policy.Error{Code: policy.CodeTarget, Message: t.path + ": " + err.Error()}
	}
	return &api.Error{
		Status:     http.StatusServiceUnavailable,
		Message:    t.path + ": this service cannot be looked up now",
		RetryAfter: 10 * time.Second,
		Cause:      err,
	}
}

// lookups counts the requests that look up services. One client could otherwise name hosts that hang, and keep
// all others from setting a policy.
type lookups struct {
	mu    sync.Mutex // guards usage
	usage quota.Usage
}

// begin reports whether the limits allow another request.
func (l *lookups) begin(limits []quota.Limit) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.usage.Allows(1, limits...) {
		return false
	}
	if l.usage == nil {
		l.usage = quota.Usage{}
	}
	l.usage.Add(1, limits...)
	return true
}

func (l *lookups) end(limits []quota.Limit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.usage.Add(-1, limits...)
}

// stepTarget is a target, the type of its step, and its place in the policy.
type stepTarget struct {
	policy.Target
	step, path string
}

// targetsOf returns the targets of all steps of a policy. Steps of one type that name the same service
// yield it once.
func targetsOf(p *policy.Policy) (all []stepTarget) {
	type use struct{ service, step string }
	seen := map[use]bool{}
	for i, rule := range p.Rules {
		for j, step := range rule.Action.Steps {
			for k, t := range step.Targets {
				if seen[use{t.ServiceID, step.Type}] {
					continue
				}
				seen[use{t.ServiceID, step.Type}] = true
				path := fmt.Sprintf("/policy/ruleset/%d/action/steps/%d/targets/%d", i, j, k)
				all = append(all, stepTarget{t, step.Type, path})
			}
		}
	}
	return all
}
