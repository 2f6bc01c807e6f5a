package wallet

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
)

func TestHowRulesBringMailToARelay(t *testing.T) {
	at := func(host string) policy.Target {
		return policy.Target{ServiceDID: "did:web:" + host + ":didcomm", ServiceID: "did:web:" + host + ":didcomm#relay"}
	}
	here, there, third := policy.OwnTarget(policy.Store), at("b.example"), at("c.example")
	here.Priority = 1
	step := func(id, kind string, desired int, targets ...policy.Target) policy.Step {
		return policy.Step{ID: id, Type: kind, Targets: targets, Placement: &policy.Placement{Desired: desired, Required: 1}}
	}
	plan := func(trigger string, steps ...policy.Step) []policy.Rule {
		return []policy.Rule{{Action: policy.Action{Entry: "1", Steps: steps, Transitions: []policy.Transition{{From: "1", To: "2", Trigger: trigger}}}}}
	}
	copies, forwards := simple.Delivery{Archive: true, Copies: []policy.Target{there}}.Rules(), simple.Delivery{Forward: &there}.Rules()
	for name, tt := range map[string]struct {
		rules []policy.Rule
		want  Origin
	}{
		"copy-to":                    {copies, Origin{Copied: true}},
		"forward-to":                 {forwards, Origin{Forwarded: true}},
		"both in two rules":          {slices.Concat(forwards, copies), Origin{true, true}},
		"both in one rule":           {simple.Delivery{Copies: []policy.Target{there}, Forward: &there}.Rules(), Origin{true, true}},
		"a forward elsewhere":        {simple.Delivery{Copies: []policy.Target{there}, Forward: &third}.Rules(), Origin{Copied: true}},
		"a copy elsewhere":           {simple.Delivery{Copies: []policy.Target{third}}.Rules(), Origin{}},
		"the only store":             {plan("", step("1", policy.Store, 1, there)), Origin{Forwarded: true}},
		"a standby":                  {plan("", step("1", policy.Store, 1, here, there)), Origin{Forwarded: true}},
		"after a failure":            {plan(policy.Failure, step("1", policy.Store, 1, here), step("2", policy.Store, 1, there)), Origin{Forwarded: true}},
		"after a success":            {plan(policy.Success, step("1", policy.Store, 1, here), step("2", policy.Store, 1, there)), Origin{Copied: true}},
		"an archive":                 {plan(policy.Always, step("1", policy.Store, 1, here), step("2", policy.Archive, 1, there)), Origin{}},
		"one's own relay by its DID": {plan("", step("1", policy.Store, 2, at("a.example"), there)), Origin{Copied: true}},
	} {
		var got, own Origin
		got.Add(tt.rules, "https://a.example", "https://b.example")
		own.Add(tt.rules, "https://b.example/didcomm", "https://b.example")
		if got != tt.want || own != (Origin{}) {
			t.Errorf("%s: got %+v, and %+v from the relay itself; want %+v, and nothing", name, got, own, tt.want)
		}
	}
}

func TestANoteFollowsTheCountOfALoss(t *testing.T) {
	three := LossCount{Count: 3}
	for origin, want := range map[Origin][2]string{
		{}:                {"fetched. Fetch", "counts). Fetch"},
		{Copied: true}:    {"fetched; that mail may have been copies. Fetch", "counts); that mail may have been copies from"},
		{Forwarded: true}: {"fetched. Fetch", "counts); that mail may have been forwarded from"},
		{true, true}:      {"fetched. Fetch", "counts); that mail may have been copied or forwarded from"},
	} {
		lines := LossTexts("B", origin, three, three)
		for i := range want {
			if !strings.HasPrefix(lines[i], "3 ") || !strings.Contains(lines[i], want[i]) {
				t.Errorf("%+v: got %q, want the count and %q", origin, lines[i], want[i])
			}
		}
	}
}
