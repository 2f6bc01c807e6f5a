package policycmd

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/policy"
)

func relayAt(host, service string) policy.Target {
	id := "did:web:" + host + ":didcomm"
	return policy.Target{ServiceDID: id, ServiceID: id + service, Weight: 1}
}

// docs/policies.md shows what policy explain prints for three messages.
func TestDocsShowWhatExplainPrints(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/policies.md")
	if err != nil {
		t.Fatal(err)
	}
	office := relayAt("office.example", "#relay")
	own := &policy.Record{Policy: &policy.Policy{
		Scope: policy.Scope{Type: policy.DIDScope},
		Rules: simple.Delivery{Refuse: []string{"ads"}, Copies: []policy.Target{relayAt("friend.example", "#cache")}}.Rules(),
	}}
	rules, _ := inheritanceOf(own.Policy).rulesFor(simple.Delivery{Forward: &office})
	work := &policy.Record{Policy: &policy.Policy{Scope: policy.Scope{Type: policy.PersonaScope}, Rules: rules}}
	for _, tt := range []struct {
		command string
		persona *policy.Record
		tag     string
	}{
		{"holdmail policy explain", nil, ""},
		{"holdmail policy explain --tag ads", nil, "ads"},
		{"holdmail policy explain --persona work", work, ""},
	} {
		text := explanationText(policy.Explain(tt.persona, own, policy.Constraints{}, policy.Message{Tag: tt.tag}))
		want := "    $ " + tt.command + "\n"
		for line := range strings.Lines(text) {
			if line != "\n" {
				line = "    " + line
			}
			want += line
		}
		if !strings.Contains(string(page), want+"\n") {
			t.Errorf("docs/policies.md does not have this example:\n%s", want)
		}
	}
}

// docs/clients/policy-format.md has one policy as an example for those who write their own.
func TestPolicyInTheDocsIsValid(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/clients/policy-format.md")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(page), "\n    {\n")
	example, _, ok := strings.Cut(after, "\n    }\n")
	if !ok {
		t.Fatal("the page has no policy")
	}
	example = strings.ReplaceAll("{"+example+"}", "did:key:zQ3sh...", "did:web:ann.example")
	if _, err := policy.ParseRecord([]byte(example)); err != nil {
		t.Error(err)
	}
}

func TestCommandLinesOfPolicy(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"policy refuse --tag ads --persona work", ""},
		{"policy refuse", "want the tag"},
		{"policy show --persona ..", "--persona"},
		{"policy explain --tag " + strings.Repeat("x", 1000), "--tag: "},
		{"policy explain --to @work --persona work", "leave out --persona"},
	} {
		t.Run(fmt.Sprintf("%.50s", tt.line), func(t *testing.T) {
			_, err := wallettest.Parse[struct {
				Policy Policies `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}

func TestPolicyShowAlwaysWarnsOfLosses(t *testing.T) {
	_, file := wallettest.SavedIdentity(t, "")
	relay := wallettest.NewLossyRelay(t, nil)
	flags := policyFlags{Relay: relay.URL, Identity: file, Audience: &relay.URL}
	relay.WantLossesShown(t, policyShow{flags, false}.Run)
	relay.WantLossesShown(t, policyShow{flags, true}.Run)
}
