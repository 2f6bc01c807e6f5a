package didcomm_test

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/policy"
)

// policyForRelays returns a policy of ann whose rules all store mail at n relays, with up to 16 in a step.
func policyForRelays(n, rules int) string {
	var steps, transitions, all []string
	for first := 0; first < n; first += 16 {
		var targets []string
		for i := first; i < min(first+16, n); i++ {
			targets = append(targets, fmt.Sprintf(`{"service_did":"did:web:relay%d.example","service_id":"#cache","priority":1,"weight":1}`, i))
		}
		steps = append(steps, fmt.Sprintf(`{"id":"s%d","type":"Store","targets":[%s],"placement":{"desired_replicas":1,"required_replicas":1,"selection":"Priority"}}`,
			first, strings.Join(targets, ",")))
		if first > 0 {
			transitions = append(transitions, fmt.Sprintf(`{"from":"s%d","to":"s%d","trigger":"Failure","mode":"Next"}`, first-16, first))
		}
	}
	for i := range rules {
		all = append(all, fmt.Sprintf(`{"id":"r%d","priority":1,"action":{"type":"DeliveryPlan/v1","entry_step":"s0","steps":[%s],"transitions":[%s]}}`,
			i, strings.Join(steps, ","), strings.Join(transitions, ",")))
	}
	return fmt.Sprintf(`{"scope":%s,"revision":1,"operator_did":"did:cid:ann","ruleset":[%s]}`, annScope, strings.Join(all, ","))
}

// everyService is a directory in which all services exist.
type everyService struct{ directory }

func (d *everyService) Locate(context.Context, policy.Target, string) (services.Place, error) {
	d.lookups++
	return services.Place{}, nil
}

func TestEachServiceOfALargePolicyIsLookedUpOnce(t *testing.T) {
	r, book, _ := newPolicyRelay()
	all := &everyService{}
	r.api.Services = all
	res, body := r.call(t, "PUT", didPolicy, proved(`,"policy":`+policyForRelays(64, 32)))
	check(t, res, body, 200, `{"revision":1}`)
	if all.lookups != 64 || len(book.records) != 1 {
		t.Errorf("%d lookups and %d policies, want 64 and 1", all.lookups, len(book.records))
	}
}

// signatureKeeper is a verifier whose redeemed proofs can be checked against a key.
type signatureKeeper struct{ *verifier }

func (v signatureKeeper) Redeem(ctx context.Context, p auth.Proof) (auth.Redeemed, error) {
	v.redeemed = append(v.redeemed, p)
	return new(auth.Verifier).Redeem(ctx, p) // it looks up no challenge of this length
}

func TestAControllerKeySignsOnlyForThePersonaOfItsOperator(t *testing.T) {
	public, controller, _ := ed25519.GenerateKey(nil)
	_, stranger, _ := ed25519.GenerateKey(nil)
	for _, tt := range []struct {
		name, path, claimed, challenge string
		key                            ed25519.PrivateKey
		want                           int
	}{
		{"the persona of its operator", workPolicy, ann, "valid", controller, http.StatusOK},
		{"another DID", workPolicy, "did:cid:bob", "valid", controller, http.StatusUnauthorized},
		{"another persona", "/delivery-policies/personas/home", ann, "valid", controller, http.StatusUnauthorized},
		{"the operator's own policy", didPolicy, ann, "valid", controller, http.StatusUnauthorized},
		{"a used challenge", workPolicy, ann, "used", controller, http.StatusUnauthorized},
		{"another key", workPolicy, ann, "valid", stranger, http.StatusUnauthorized},
	} {
		r, book, _ := newPolicyRelay()
		r.api.Verifier = signatureKeeper{r.verifier}
		r.api.Registration = func(_ context.Context, persona string, _ did.ID) (policy.Registration, error) {
			if persona != "work" {
				return policy.Registration{}, nil
			}
			return policy.Registration{Operator: ann, Active: true, Controllers: []did.Key{{Curve: did.Ed25519, Point: string(public)}}}, nil
		}
		signature := hex.EncodeToString(ed25519.Sign(tt.key, []byte("holdmail pickup\n"+audience+"\n"+tt.challenge)))
		res, body := r.call(t, "DELETE", tt.path, signed(tt.claimed, tt.challenge, signature, `,"audience":"`+audience+`","revision":1`))
		if changed := len(book.records) > 0; res.StatusCode != tt.want || changed != (tt.want == http.StatusOK) {
			t.Errorf("%s: %d %s, and changed = %v; want %d", tt.name, res.StatusCode, body, changed, tt.want)
		}
	}
}
