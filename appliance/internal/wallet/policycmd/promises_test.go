package policycmd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/policy"
)

// planOf returns a rule that begins with the first step. Each transition is three words: from, the trigger, and to.
func planOf(transitions string, steps ...policy.Step) []policy.Rule {
	plan := policy.Action{Type: policy.DeliveryPlan, Entry: steps[0].ID, Steps: steps}
	for words := strings.Fields(transitions); len(words) > 0; words = words[3:] {
		plan.Transitions = append(plan.Transitions, policy.Transition{From: words[0], Trigger: words[1], To: words[2]})
	}
	return []policy.Rule{{ID: "r", Action: plan}}
}

func archiveStep(id string) policy.Step {
	return policy.Step{ID: id, Type: policy.Archive, Targets: []policy.Target{policy.OwnTarget(policy.Archive)}}
}

func storeStep(id string, desired int, selection string, targets ...policy.Target) policy.Step {
	return policy.Step{ID: id, Type: policy.Store, Targets: targets, Placement: &policy.Placement{Desired: desired, Required: 1, Selection: selection}}
}

func TestWhichRulesLeaveMailOnlyInAnArchive(t *testing.T) {
	a, b, friend := archiveStep("a"), archiveStep("b"), targetAt("friend.example")
	s := storeStep("s", 1, policy.Priority, friend)
	chain, links := []policy.Step{archiveStep("0")}, ""
	for i := range 31 {
		chain = append(chain, archiveStep(fmt.Sprint(i+1)))
		links += fmt.Sprintf("%d Success %d %[1]d Failure %[2]d ", i, i+1)
	}
	for _, tt := range []struct {
		name  string
		rules []policy.Rule
		want  bool
	}{
		{"an archive alone", planOf("", a), true},
		{"a store only if it fails", planOf("a Failure s", a, s), true},
		{"a second archive if it fails", planOf("a Success s a Failure b", a, b, s), true},
		{"a store only if both succeed", planOf("a Success b b Success s", a, b, s), true},
		{"the longest plan with joins", planOf(links, chain...), true},
		{"a store if it succeeds, and otherwise a dead letter", planOf("a Success s", a, s), false},
		{"a fork", planOf("a Always b a Always s", a, b, s), false},
		{"after a failed store, which makes a dead letter", planOf("s Failure a", s, a), false},
		{"the commands", simple.Delivery{Archive: true, Refuse: []string{"ads"}, Forward: &friend}.Rules(), false},
	} {
		_, said := wallettest.Printed(t, func() error { warnOfArchiveOnly(&policy.Policy{Rules: tt.rules}); return nil })
		if (said != "") != tt.want {
			t.Errorf("%s: said %q, want a warning: %v", tt.name, said, tt.want)
		}
	}
}

func TestWhichRulesSeemToProvideForAFullMailbox(t *testing.T) {
	here, friend := policy.OwnTarget(policy.Store), targetAt("friend.example")
	own, other := storeStep("own", 1, policy.Priority, here), storeStep("other", 1, policy.Priority, friend)
	standby := storeStep("s", 1, policy.Priority, here, friend)
	for _, tt := range []struct {
		name  string
		rules []policy.Rule
		want  bool
	}{
		{"a standby", planOf("", standby), true},
		{"one's own relay by its name", planOf("", storeStep("s", 1, policy.Priority, targetAt("own.example"), friend)), true},
		{"by weight", planOf("", storeStep("s", 1, policy.Weighted, friend, here)), true},
		{"a Failure step", planOf("own Failure other", own, other), true},
		{"after the archive", planOf("a Always s", archiveStep("a"), standby), true},
		{"one's own relay is the standby", planOf("", storeStep("s", 1, policy.Priority, friend, here)), false},
		{"after the deposit", planOf("other Failure s", other, standby), false},
		{"an Always step", planOf("own Always other", own, other), true},
		{"a Success step", planOf("own Success other", own, other), false},
		{"copy-to", simple.Delivery{Archive: true, Copies: []policy.Target{friend}}.Rules(), false},
		{"forward-to", simple.Delivery{Forward: &friend}.Rules(), false},
	} {
		a := account{relay: &client.Client{}, address: "https://own.example"}
		_, said := wallettest.Printed(t, func() error { a.warnOfFullMailbox(&policy.Policy{Rules: tt.rules}); return nil })
		if (said != "") != tt.want {
			t.Errorf("%s: said %q, want a warning: %v", tt.name, said, tt.want)
		}
	}
}

func TestWhichLifetimesAreShorter(t *testing.T) {
	const day = 24 * 60 * 60
	// A relay that keeps mail for 0 seconds is too old to say so.
	relayOf := func(seconds int, constraints string) string {
		relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case seconds == 0:
				http.NotFound(w, r)
			case strings.HasSuffix(r.URL.Path, "/ceilings"):
				fmt.Fprintf(w, `{"relay":{"requested_cache_seconds":%d}}`, seconds)
			default:
				fmt.Fprintf(w, `{"revision":1,"constraints":{%s}}`, constraints)
			}
		}))
		t.Cleanup(relay.Close)
		return relay.URL
	}
	for _, tt := range []struct{ own, other, want string }{
		{relayOf(90*day, ""), relayOf(7*day, ""), "after 7d instead of 90d"},
		{relayOf(7*day, ""), relayOf(7*day, `"requested_cache_seconds":90`), "after 1m30s instead of 7d"},
		{relayOf(7*day, ""), relayOf(7*day, ""), ""},
		{relayOf(90*day, `"requested_cache_seconds":60`), relayOf(7*day, ""), ""},
		{relayOf(90*day, ""), relayOf(0, ""), ""},
		{relayOf(90*day, ""), "did:cid:x#a", ""},
	} {
		relay, err := client.New(tt.own)
		wallettest.WantError(t, err, "")
		_, said := wallettest.Printed(t, func() error {
			own := account{relay: relay, owner: wallettest.NewIdentity(t)}
			policyFlags{}.warnOfShorterLifetime(t.Context(), own, tt.other, "at %s")
			return nil
		})
		wallettest.WantSaid(t, said, tt.want)
	}
}
