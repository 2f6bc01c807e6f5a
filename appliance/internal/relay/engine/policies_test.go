package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// failingPolicies fails all reads that concern bob. The others have the revision 7.
type failingPolicies struct {
	admission.PolicyStore
	err error
}

func (f failingPolicies) ReadPolicies(_ context.Context, _ storage.PolicyRead, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	if slices.Contains(scopes, storage.PolicyScope{Recipient: "bob"}) {
		return nil, f.err
	}
	return slices.Repeat([]storage.PolicyRecord{{Revision: 7, Document: []byte("{}")}}, len(scopes)), nil
}

func TestADamagedPolicyLeavesTheOthersReadable(t *testing.T) {
	scopes := []storage.PolicyScope{{Recipient: "ann"}, {Recipient: "bob"}, {Recipient: "eve"}}
	got, err := Policies{failingPolicies{err: storage.ErrDamaged}}.ReadPolicies(t.Context(), storage.PolicyRead{}, scopes...)
	if err != nil || len(got) != 3 || got[0].Revision != 7 || got[2].Revision != 7 {
		t.Fatalf("ReadPolicies = %+v, %v; want the records of ann and eve", got, err)
	}
	if _, err := policy.ParseRecord(got[1].Document); err == nil || got[1].Revision == 0 {
		t.Errorf("bob has %+v, want a record that exists and cannot be parsed", got[1])
	}
	_, err = Policies{failingPolicies{err: storage.ErrUnavailable}}.ReadPolicies(t.Context(), storage.PolicyRead{}, scopes...)
	if !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("a store that is away: %v, want %v", err, storage.ErrUnavailable)
	}
}

func TestAPolicyAboveTodaysLimitsIsNoDamage(t *testing.T) {
	dids := slices.Repeat([]string{`"did:example:` + strings.Repeat("x", 400) + `"`}, 16)
	conditions := slices.Repeat([]string{`{"type":"` + string(policy.RecipientIn) + `","dids":[` + strings.Join(dids, ",") + `]}`}, 8)
	var rules []string
	for i := range 28 {
		rules = append(rules, fmt.Sprintf(`{"id":"r%d","priority":0,"conditions":[%s],"action":{"type":"%s"}}`, i, strings.Join(conditions, ","), policy.BaseDIDDelivery))
	}
	large := []byte(`{"policy":{"scope":{"type":"DID","did":"did:example:a"},"operator_did":"did:example:a","revision":1,"ruleset":[` + strings.Join(rules, ",") + `]}}`)
	if _, err := policy.ParseRecord(large); err == nil || !strings.Contains(err.Error(), "bytes in the DIDs") {
		t.Fatalf("ParseRecord: %v, want too many bytes in the DIDs", err)
	}
	if errLarge, errCut := checkPolicy(large), checkPolicy(large[:100]); errLarge != nil || errCut == nil {
		t.Errorf("a large policy: %v, a cut one: %v; want only the second to be damaged", errLarge, errCut)
	}
}
