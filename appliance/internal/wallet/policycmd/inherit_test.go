package policycmd

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

// keeper is an owner at a relay that keeps its policies.
type keeper struct {
	owner
	work policyFlags

	mu       sync.Mutex                // guards the rest
	policies map[string]*policy.Policy // by persona
	ceilings policy.Ceilings
	refuses  string // a persona whose policy cannot be set
}

func newKeeper(t *testing.T) *keeper {
	k := &keeper{owner: newOwner(t), policies: map[string]*policy.Policy{}, refuses: "none"}
	relay := httptest.NewServer(k)
	t.Cleanup(relay.Close)
	k.flags.Relay, k.flags.Audience = relay.URL, &relay.URL
	k.work = k.flags
	k.work.Persona = "work"
	return k
}

func (k *keeper) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	k.mu.Lock()
	defer k.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	name, out := path.Base(r.URL.Path), json.NewEncoder(w)
	if strings.HasPrefix(name, "did:") {
		name = ""
	}
	switch {
	case name == "challenge":
		fmt.Fprintf(w, `{"challenge":%q,"audience":"http://%s"}`, strings.Repeat("c", 43), r.Host)
	case name == "ceilings":
		out.Encode(k.ceilings)
	case name == "report":
		var report status.Routes
		for persona := range k.policies {
			report.Staying = append(report.Staying, persona)
		}
		out.Encode(report)
	case r.Method != http.MethodPut:
		out.Encode(policy.Record{Policy: k.policies[name]})
	case name == k.refuses:
		http.Error(w, `{"error":"no"}`, http.StatusUnprocessableEntity)
	default:
		var record policy.Record
		json.NewDecoder(r.Body).Decode(&record)
		k.policies[name] = record.Policy
		out.Encode(struct{}{})
	}
}

func (k *keeper) with(change func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change()
}

// run runs commands, and returns what the last one has said.
func (k *keeper) run(t *testing.T, commands ...interface{ Run(context.Context) error }) (said string) {
	t.Helper()
	for _, c := range commands {
		_, said = printed(t, c.Run)
	}
	return said
}

// fails fails the test unless a command returns an error with a text.
func (k *keeper) fails(t *testing.T, run func(context.Context) error, text string) {
	t.Helper()
	printed(t, func(ctx context.Context) error {
		wallettest.WantError(t, run(ctx), text)
		return nil
	})
}

// want fails the test unless the relay does this with mail for the persona work: it lists the refused tags and the places.
func (k *keeper) want(t *testing.T, want string) {
	t.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	choose := func(tag string) *policy.Rule {
		return policy.Choose(&policy.Record{Policy: k.policies["work"]}, &policy.Record{Policy: k.policies[""]}, policy.Constraints{}, policy.Message{Tag: tag}).Rule
	}
	var got []string
	for _, tag := range []string{"ads", "bills"} {
		if r := choose(tag); r != nil && isRefusal(*r) {
			got = append(got, "no-"+tag)
		}
	}
	if r := choose(""); r != nil {
		for _, s := range r.Action.Steps {
			for _, target := range s.Targets {
				got = append(got, target.ServiceID[strings.Index(target.ServiceID, "#")+1:])
			}
		}
	}
	if got := strings.Join(got, " "); got != want {
		t.Errorf("the persona's mail: %s; want %s", got, want)
	}
}

// file returns the command that sets rules from a file.
func (k *keeper) file(t *testing.T, persona string, rules ...policy.Rule) policySet {
	p := k.as(persona).emptyPolicy()
	p.Rules, p.Revision = rules, 1
	return policySet{k.flags, wallettest.WriteFile(t, "policy.json", jsonOf(t, policy.Record{Policy: &p}))}
}

func service(name string) string {
	return "did:cid:bagaaierapdpgxbtqcebmv5vvwrbjgctbg3cwsazw2kjnsaf6hrwhkqeezhna#" + name
}

func TestAPersonaFollowsTheMainPolicyAndKeepsItsOwnRules(t *testing.T) {
	k := newKeeper(t)
	k.run(t, policyArchive{k.flags}, policyRefuse{k.flags, "ads"}, policyCopyTo{k.work, service("office")})
	k.want(t, "no-ads archive cache office")
	k.run(t, policyCopyTo{k.flags, service("friend")}, policyForwardTo{k.flags, service("new")})
	wallettest.WantSaid(t, k.run(t, policyRefuse{k.flags, "bills"}), "")
	k.want(t, "no-ads no-bills archive cache office friend new")
	k.run(t, policyNone{k.flags})
	k.want(t, "cache office")

	k.run(t, policyArchive{k.flags}, policyRefuse{k.flags, "ads"}, policyCopyTo{k.flags, service("office")})
	wallettest.WantSaid(t, k.run(t, policyArchive{k.work}, policyRefuse{k.work, "ads"}), "")
	k.want(t, "no-ads archive cache office")
	k.run(t, policyNone{k.flags})
	k.want(t, "no-ads archive cache office")
}

func TestAPersonaThatForwardsInheritsOnlyRefusals(t *testing.T) {
	k := newKeeper(t)
	k.run(t, policyArchive{k.flags}, policyRefuse{k.flags, "ads"}, policyForwardTo{k.work, service("office")})
	k.want(t, "no-ads office cache")
	k.run(t, policyCopyTo{k.flags, service("friend")}, policyRefuse{k.flags, "bills"})
	k.want(t, "no-ads no-bills office cache")
}

func TestAPersonaThatOnlyRefusesLeavesTheRestToTheMainPolicy(t *testing.T) {
	k := newKeeper(t)
	k.run(t, policyRefuse{k.work, "ads"}, policyArchive{k.flags})
	k.want(t, "no-ads archive cache")
}

func TestAPersonaFromAFileStaysAsItIs(t *testing.T) {
	following, _ := inheritance{}.rulesFor(simple.Delivery{Archive: true})
	for _, rules := range [][]policy.Rule{simple.Delivery{Archive: true}.Rules(), following} {
		k := newKeeper(t)
		wallettest.WantSaid(t, k.run(t, k.file(t, "work", rules...), policyRefuse{k.flags, "ads"}), "that they accept: work;")
		k.want(t, "archive cache")
		k.run(t, policyArchive{k.work})
		k.want(t, "no-ads archive cache")
	}
}

func TestAPersonaInheritsFromAMainPolicyThatWasWrittenByHand(t *testing.T) {
	k := newKeeper(t)
	refusal := policy.Rule{ID: "no", Priority: 5, Conditions: []policy.Condition{{Type: policy.TagPrefix, Tag: "a"}}, Action: policy.Action{Type: policy.Reject, ReasonCode: new(1)}}
	archive := simple.Delivery{Archive: true}.Rules()[0]
	archive.Action.Entry, archive.Action.Steps[0].ID, archive.Action.Transitions[0].From = "keep", "keep", "keep"
	k.run(t, k.file(t, "", refusal, archive), policyCopyTo{k.work, service("office")})
	k.want(t, "no-ads archive cache office")

	archive.Conditions = []policy.Condition{{Type: policy.TagEquals, Tag: "bills"}}
	wallettest.WantSaid(t, k.run(t, k.file(t, "", refusal, archive)), "that they accept: work;")
	k.want(t, "no-ads cache office")
	k.fails(t, policyArchive{k.work}.Run, "would miss part of it")
	k.run(t, policyNone{k.work}, policyForwardTo{k.work, service("office")})
	k.want(t, "no-ads office cache")

	archive.Priority = 9 // an exception to the refusal
	k.run(t, policyNone{k.work}, k.file(t, "", refusal, archive))
	k.fails(t, policyForwardTo{k.work, service("office")}.Run, "would miss part of it")
}

func TestNothingChangesIfAPersonaWouldHaveTooManyCopies(t *testing.T) {
	k := newKeeper(t)
	k.run(t, policyCopyTo{k.work, service("a")}, policyCopyTo{k.flags, service("b")}, policyCopyTo{k.flags, service("c")})
	for _, flags := range []policyFlags{k.flags, k.work} {
		k.fails(t, policyCopyTo{flags, service("d")}.Run, "the persona work would have copies at 4 other relays")
	}
	k.want(t, "cache a b c")
	k.run(t, policyNone{k.work})
	k.want(t, "cache b c")
}

func TestRepeatingACommandBringsAPersonaInStep(t *testing.T) {
	k := newKeeper(t)
	k.run(t, policyArchive{k.work})
	k.with(func() { k.refuses = "work" })
	k.fails(t, policyRefuse{k.flags, "ads"}.Run, "only when you repeat this command")
	k.with(func() { k.refuses = "none" })
	k.run(t, policyRefuse{k.flags, "ads"})
	k.want(t, "no-ads archive cache")
}

func TestARegisteredPersonaInheritsNothing(t *testing.T) {
	k := newKeeper(t)
	k.run(t, policyArchive{k.work})
	k.with(func() { k.ceilings.Persona = policy.Registration{Operator: k.account.owner.DID(), Active: true} })
	k.run(t, policyCopyTo{k.flags, service("friend")})
	k.want(t, "archive cache")
	k.run(t, policyArchive{k.work})
	k.want(t, "archive cache")
}

func TestTheOwnWishesOfAPersonaAreFoundAgain(t *testing.T) {
	a, b, c := relayAt("a.example", "#cache"), relayAt("b.example", "#cache"), relayAt("c.example", "#relay")
	var all []simple.Delivery
	for _, d := range []simple.Delivery{{}, {Archive: true}, {Forward: &c}, {Archive: true, Forward: &c}} {
		for _, d.Copies = range [][]policy.Target{nil, {a}, {b, a}} {
			for _, d.Refuse = range [][]string{nil, {"ads"}, {"bills", "ads"}} {
				all = append(all, d)
			}
		}
	}
	for _, main := range all {
		for _, own := range slices.DeleteFunc(slices.Clone(all), func(d simple.Delivery) bool { return !accepts(d) }) {
			rules, err := inheritanceOf(&policy.Policy{Rules: main.Rules()}).rulesFor(own)
			got, follows := ownWishes(&policy.Policy{Rules: rules})
			if err != nil || !follows || !reflect.DeepEqual(got.Rules(), own.Rules()) {
				t.Fatalf("with the main policy %+v: %+v, %t, %v; want %+v", main, got, follows, err, own)
			}
		}
	}
}
