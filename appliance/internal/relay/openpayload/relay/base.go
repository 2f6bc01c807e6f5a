package relay

import (
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/policy"
)

// atURL takes the place of the DID in the targets of a base plan, which have a URL as their ServiceID. No policy can
// name such a target.
const atURL = "url"

// basePlan returns the plan for a recipient without a policy. It follows from the services in the document:
//
//  1. If the recipient has neither a relay nor a cache here, one of its relays gets the envelope.
//  2. Otherwise, or if that fails, its caches get copies.
//  3. Then one of its archives gets a copy.
//
// An envelope that another relay has forwarded skips the first step. A copy uses only the services here.
func (s *Service) basePlan(d directory.Document, labels mailbox.Labels) (policy.Action, error) {
	onlyHere := labels.Copy || labels.Archive
	forward := s.baseStep(d, policy.Forward, onlyHere || labels.Forwarded)
	store := s.baseStep(d, policy.Store, onlyHere)
	archive := s.baseStep(d, policy.Archive, onlyHere)
	store.Placement = &policy.Placement{Desired: len(store.Targets), Required: 1, Selection: policy.Priority}

	steps := []policy.Step{forward, store, archive}
	switch {
	case labels.Archive:
		steps = steps[2:]
	case (labels.Forwarded || labels.Copy) && store.Targets == nil: // the other relay must not take an archive for a cache
		steps = nil
	case slices.ContainsFunc(slices.Concat(forward.Targets, store.Targets), s.Services.Here):
		steps = steps[1:]
	}
	steps = slices.DeleteFunc(steps, func(step policy.Step) bool { return step.Targets == nil })
	if len(steps) == 0 {
		return policy.Action{}, openpayload.NoDeliveryRoute.Errorf("the recipient has no service for this envelope at %s, nor one that this relay may send to", s.URL)
	}
	return chain(steps), nil
}

// baseStep returns a step with all URLs of a document that it may use, this relay first.
func (s *Service) baseStep(d directory.Document, stepType string, onlyHere bool) policy.Step {
	step := policy.Step{ID: stepType, Type: stepType}
	for _, url := range d.URLsOf(policy.ServiceTypes(stepType)[0]) {
		switch place, err := s.Services.At(url); {
		case place.Here:
			step.Targets = slices.Insert(step.Targets, 0, policy.OwnTarget(stepType))
		case err == nil && !onlyHere:
			// The fragment keeps a cache and an archive with the same URL apart.
			step.Targets = append(step.Targets, policy.Target{ServiceDID: atURL, ServiceID: url + "#" + stepType, Weight: 1})
		}
	}
	return step
}

// chain returns a plan in which the steps follow each other. Nothing follows a successful Forward.
func chain(steps []policy.Step) policy.Action {
	plan := policy.Action{Type: policy.DeliveryPlan, Entry: steps[0].ID, Steps: steps}
	for i, next := range steps[1:] {
		trigger := policy.Always
		if steps[i].Type == policy.Forward {
			trigger = policy.Failure
		}
		plan.Transitions = append(plan.Transitions, policy.Transition{From: steps[i].ID, To: next.ID, Trigger: trigger, Mode: policy.Next})
	}
	return plan
}
