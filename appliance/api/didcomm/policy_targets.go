package didcomm

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/services"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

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
