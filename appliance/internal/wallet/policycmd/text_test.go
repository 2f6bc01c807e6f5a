package policycmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
)

func TestRuleTexts(t *testing.T) {
	office := relayAt("office.example", "#relay")
	keep := policy.Action{Type: policy.BaseDIDDelivery}
	for _, tt := range []struct {
		name  string
		rules []policy.Rule
		want  string
	}{
		{"no rules", nil, `
All messages:
  the rest
`},
		{"a refusal", simple.Delivery{Refuse: []string{"ads"}}.Rules(), `
Messages with the tag "ads" (rule "refuse-1"):
  refuse, with the reason code 403

All other messages:
  the rest
`},
		{"a move", simple.Delivery{Forward: &office}.Rules(), `
All messages (rule "deliver"):
  forward: send on to https://office.example/didcomm
    if that fails: mailbox
  mailbox: store at this relay
`},
		{"the highest priority comes first", []policy.Rule{
			{ID: "low", Action: keep},
			{ID: "high", Priority: 1, Conditions: []policy.Condition{{Type: policy.TagAbsent}}, Action: keep},
		}, `
Messages without a tag (rule "high"):
  store in the mailbox

All other messages (rule "low"):
  store in the mailbox
`},
	} {
		got := ruleTexts(tt.rules, "  the rest\n")
		if got != tt.want {
			t.Errorf("%s: got %swant %s", tt.name, got, tt.want)
		}
	}
}

func TestMatchText(t *testing.T) {
	for _, tt := range []struct {
		conditions []policy.Condition
		want       string
	}{
		{[]policy.Condition{{Type: policy.TagPrefix, Tag: "a\n"}}, `Messages with a tag that begins with "a\n"`},
		{[]policy.Condition{{Type: policy.RecipientIn, DIDs: []string{"did:x:a", "did:x:b"}}}, "Messages for did:x:a or did:x:b"},
		{[]policy.Condition{{Type: policy.TagAbsent}, {Type: policy.RecipientEquals, DID: "did:x:a"}}, "Messages without a tag and for did:x:a"},
	} {
		got := matchText(tt.conditions, false)
		if got != tt.want {
			t.Errorf("matchText = %q, want %q", got, tt.want)
		}
	}
}

func TestChoiceAmongThreeTargets(t *testing.T) {
	for _, tt := range []struct {
		placement *policy.Placement
		want      string
	}{
		{nil, "the first of these that accepts"},
		{&policy.Placement{Desired: 2, Required: 1, Selection: policy.Priority}, "the first 2 of these that accept"},
		{&policy.Placement{Desired: 2, Required: 2, Selection: policy.Weighted}, "2 of these, by weight for each message; 2 must accept"},
		{&policy.Placement{Desired: 3, Required: 1, Selection: policy.Weighted}, "all of these"},
	} {
		got := choiceText(policy.Step{Targets: make([]policy.Target, 3), Placement: tt.placement})
		if got != tt.want {
			t.Errorf("choiceText(%+v) = %q, want %q", tt.placement, got, tt.want)
		}
	}
}
