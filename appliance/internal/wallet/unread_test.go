package wallet

import (
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
)

func targetAt(host string) policy.Target {
	id := "did:web:" + host + ":didcomm"
	return policy.Target{ServiceDID: id, ServiceID: id + "#relay", Weight: 1}
}

func TestPlacesWhereReadDoesNotLook(t *testing.T) {
	b, c := targetAt("b.example"), targetAt("c.example")
	oneOfTwo := []policy.Rule{{Action: policy.Action{Entry: "s", Steps: []policy.Step{{
		ID: "s", Type: policy.Store, Targets: []policy.Target{policy.OwnTarget(policy.Store), c}, Placement: &policy.Placement{Desired: 1},
	}}}}}
	for _, tt := range []struct {
		name  string
		rules []policy.Rule
		want  []string
	}{
		{"forwarded", simple.Delivery{Forward: &c}.Rules(), []string{"https://c.example/didcomm"}},
		{"forwarded to a listed relay", simple.Delivery{Forward: &b}.Rules(), nil},
		{"copied", simple.Delivery{Archive: true, Copies: []policy.Target{c}}.Rules(), nil},
		{"kept and forwarded", simple.Delivery{Archive: true, Copies: []policy.Target{b}, Forward: &c}.Rules(), nil},
		{"stored here or there", oneOfTwo, []string{"https://c.example/didcomm"}},
	} {
		if got := UnreadPlaces(&policy.Policy{Rules: tt.rules}, []string{"https://b.example"}); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
