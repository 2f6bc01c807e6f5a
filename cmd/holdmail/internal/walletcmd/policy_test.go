package walletcmd

import (
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/policy/simple"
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
	work := &policy.Record{Policy: &policy.Policy{
		Scope: policy.Scope{Type: policy.PersonaScope},
		Rules: simple.Delivery{Forward: &office}.Rules(),
	}}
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

// docs/policies.md has one policy as an example for those who write their own.
func TestPolicyInTheDocsIsValid(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/policies.md")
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
