package didcomm_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/services"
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
