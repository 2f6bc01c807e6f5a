package policycmd

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/policy"
)

func TestALimitOfTheRelayIsPrintedOnlyWhereItLowersAnother(t *testing.T) {
	type c = policy.Constraints
	ceilings := policy.Ceilings{Relay: c{CacheSeconds: 100, MaxEnvelopeBytes: 100, MaxReplicas: 4}}
	for _, tt := range []struct {
		name         string
		record, rule c
		want         string
	}{
		{"no limits", c{}, c{}, ""},
		{"a lower one", c{CacheSeconds: 99}, c{}, "requested_cache_seconds: 99, set by the recipient"},
		{"the same", c{CacheSeconds: 100}, c{}, "requested_cache_seconds: 100, set by the recipient"},
		{"a higher one", c{CacheSeconds: 101}, c{}, "requested_cache_seconds: 100, set by the relay, instead of 101"},
		{"a part above the whole", c{MaxChunkBytes: 101}, c{}, "max_chunk_bytes: 100, set by the relay, instead of 101"},
		{"a lower one in a rule", c{}, c{CacheSeconds: 99}, `requested_cache_seconds in the rule "r": 99, set by the rule`},
		{"a higher one in a rule", c{}, c{CacheSeconds: 101}, `requested_cache_seconds in the rule "r": 100, set by the relay, instead of 101`},
	} {
		rules := []policy.Rule{{ID: "r", Constraints: &tt.rule}}
		text := limitTexts(limitersOf(ceilings, nil, &policy.Record{Constraints: &tt.record}).ofPolicy(rules))
		got := strings.TrimSpace(strings.TrimPrefix(text, "\nLimits:"))
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestAnExpiredPersonaIsExplainedAsRefused(t *testing.T) {
	r := addressRules{ceilings: policy.Ceilings{Persona: policy.Registration{Operator: "did:web:firm.example"}}}
	read := func(did.ID, string) (client.PolicyRecord, error) { return client.PolicyRecord{Revision: 1}, nil }
	if err := r.readPersona(read, "did:web:ann.example", "firm.example"); err == nil || !strings.Contains(err.Error(), "has expired") {
		t.Errorf("got %v, want that the persona has expired", err)
	}
}
