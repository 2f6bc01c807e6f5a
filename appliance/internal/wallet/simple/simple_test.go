package simple_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
)

func target(host, service string) policy.Target {
	id := "did:web:" + host
	return policy.Target{ServiceDID: id, ServiceID: id + service, Weight: 1}
}

// deliveries returns every combination of wishes.
func deliveries() (all []simple.Delivery) {
	b := target("b.example", "#relay")
	for _, refuse := range [][]string{nil, {"ads"}, {"ads", "Legal "}} {
		for _, archive := range []bool{false, true} {
			for copies := range simple.MaxCopies + 1 {
				for _, forward := range []*policy.Target{nil, &b} {
					d := simple.Delivery{Refuse: refuse, Archive: archive, Forward: forward}
					for _, host := range []string{"c.example", "d.example", "e.example"}[:copies] {
						d.Copies = append(d.Copies, target(host, "#cache"))
					}
					all = append(all, d)
				}
			}
		}
	}
	return all
}

func policyWith(rules []policy.Rule) policy.Policy {
	const owner = "did:web:owner.example"
	return policy.Policy{Scope: policy.Scope{Type: policy.DIDScope, DID: owner}, Operator: owner, TTLSeconds: 60, Rules: rules}
}

func TestRulesAreValidAndGiveTheDeliveryBack(t *testing.T) {
	for _, want := range deliveries() {
		rules := want.Rules()
		if rules != nil {
			text, err := json.Marshal(policyWith(rules))
			if err != nil {
				t.Fatal(err)
			}
			parsed, err := policy.Parse(text)
			if err != nil {
				t.Fatalf("%+v: %v in %s", want, err, text)
			}
			rules = parsed.Rules
		}
		got, ok := simple.Of(rules)
		if diff := cmp.Diff(want, got); diff != "" || !ok {
			t.Errorf("Of = %v, -want +got:\n%s", ok, diff)
		}
	}
}

// A policy that differs anywhere from the one that Rules returns was written by hand.
func TestOfRejectsOtherPolicies(t *testing.T) {
	b := target("b.example", "#relay")
	d := simple.Delivery{Refuse: []string{"ads"}, Archive: true, Copies: []policy.Target{target("c.example", "#cache")}, Forward: &b}
	reason := 451
	for name, change := range map[string]func(rules []policy.Rule) []policy.Rule{
		"another order":     func(r []policy.Rule) []policy.Rule { return []policy.Rule{r[1], r[0]} },
		"another reason":    func(r []policy.Rule) []policy.Rule { r[0].Action.ReasonCode = &reason; return r },
		"another condition": func(r []policy.Rule) []policy.Rule { r[0].Conditions[0].Type = policy.TagPrefix; return r },
		"two conditions": func(r []policy.Rule) []policy.Rule {
			r[0].Conditions = append(r[0].Conditions, r[0].Conditions...)
			return r
		},
		"a condition for the plan": func(r []policy.Rule) []policy.Rule { r[1].Conditions = r[0].Conditions; return r },
		"constraints":              func(r []policy.Rule) []policy.Rule { r[1].Constraints = &policy.Constraints{MaxReplicas: 2}; return r },
		"more copies needed":       func(r []policy.Rule) []policy.Rule { r[1].Action.Steps[1].Placement.Required = 2; return r },
		"a weight":                 func(r []policy.Rule) []policy.Rule { r[1].Action.Steps[1].Targets[0].Weight = 2; return r },
		"another way":              func(r []policy.Rule) []policy.Rule { r[1].Action.Transitions[0].Trigger = policy.Success; return r },
		"two plans":                func(r []policy.Rule) []policy.Rule { return append(r, r[1]) },
		"ordinary delivery": func(r []policy.Rule) []policy.Rule {
			return []policy.Rule{{ID: "deliver", Action: policy.Action{Type: policy.BaseDIDDelivery}}}
		},
	} {
		if got, ok := simple.Of(change(d.Rules())); ok {
			t.Errorf("%s: Of = %+v, want false", name, got)
		}
	}
}
