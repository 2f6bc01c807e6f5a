package policycmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

// answer is a relay's status and JSON body.
type answer struct {
	status int
	body   string
}

// owner is an identity at a relay that has no policy for it and accepts each change, unless a test adds other answers.
type owner struct {
	account
	flags   policyFlags
	answers map[string]answer // The keys are "policy", "persona", "ceilings", "report", or the DID of another's persona.
}

func newOwner(t *testing.T) owner {
	none := answer{http.StatusNotFound, `{"error":"none","code":"policy_not_found"}`}
	o := owner{answers: map[string]answer{"policy": none, "persona": none}}
	o.owner, o.flags.Identity = wallettest.SavedIdentity(t, "")
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a, ok := o.answers[o.keyOf(r)]
		switch {
		case strings.HasSuffix(r.URL.Path, "/challenge"):
			a = answer{http.StatusOK, fmt.Sprintf(`{"challenge":%q,"audience":"http://%s"}`, strings.Repeat("c", 43), r.Host)}
		case !ok || r.Method == http.MethodPut:
			a = answer{http.StatusOK, "{}"}
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(a.status)
		io.WriteString(w, a.body)
	}))
	t.Cleanup(relay.Close)
	o.flags.Relay, o.flags.Audience = relay.URL, &relay.URL
	return o
}

func (o owner) keyOf(r *http.Request) string {
	switch name := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:]; {
	case strings.HasPrefix(name, "did:"):
		return "policy"
	case name != "work":
		return name
	case r.FormValue("did") == string(o.owner.DID()):
		return "persona"
	}
	return r.FormValue("did")
}

// record returns the owner's policy for a delivery, as JSON.
func (o owner) record(t *testing.T, d simple.Delivery) string {
	p := o.emptyPolicy()
	p.Rules, p.Revision = d.Rules(), 1
	return jsonOf(t, policy.Record{Policy: &p})
}

func jsonOf[T policy.Record | policy.Ceilings | status.Routes](t *testing.T, value T) string {
	text, err := json.Marshal(value)
	wallettest.WantError(t, err, "")
	return string(text)
}

func printed(t *testing.T, run func(context.Context) error) (stdout, stderr string) {
	t.Helper()
	return wallettest.Printed(t, func() error { return run(t.Context()) })
}

func TestShowSaysWhatTheRelayHasNotReported(t *testing.T) {
	for call, want := range map[string]string{"ceilings": "the limits may be lower", "report": "did not report what is queued"} {
		o := newOwner(t)
		o.answers[call] = answer{http.StatusInternalServerError, `{"error":"the disk has failed"}`}
		stdout, said := printed(t, policyShow{policyFlags: o.flags}.Run)
		wallettest.WantSaid(t, stdout, "All messages:\n  store in the mailbox")
		wallettest.WantSaid(t, said, want)

		o.answers[call] = answer{http.StatusNotFound, `{"error":"an older relay lacks this call"}`}
		_, said = printed(t, policyShow{policyFlags: o.flags}.Run)
		wallettest.WantSaid(t, said, "")
	}
}

func TestShowAndExplainSayThatAPersonaDoesNotExist(t *testing.T) {
	o := newOwner(t)
	o.flags.Persona = "work"
	stdout, _ := printed(t, policyShow{policyFlags: o.flags}.Run)
	wallettest.WantSaid(t, stdout, "@work is refused, because this persona does not exist")
	wallettest.WantError(t, policyExplain{policyFlags: o.flags}.Run(t.Context()), `has no persona "work" at this relay`)
}

func TestExplainSaysThatThePolicyOfAnotherIsPrivate(t *testing.T) {
	o := newOwner(t)
	o.answers["ceilings"] = answer{http.StatusBadRequest, `{"error":"did, challenge, signature and audience are required"}`}
	explain := policyExplain{policyFlags: o.flags, To: "did:web:bob.example"}
	wallettest.WantError(t, explain.Run(t.Context()), "only to its owner")

	explain.File = wallettest.WriteFile(t, "policy.json", o.record(t, simple.Delivery{Archive: true}))
	_, said := printed(t, explain.Run)
	wallettest.WantSaid(t, said, "")
}

func TestShowRefusesAPolicyThatIsNotValid(t *testing.T) {
	o := newOwner(t)
	o.answers["policy"] = answer{http.StatusOK, `{"revision":1,"policy":{"ruleset":1}}`}
	wallettest.WantError(t, policyShow{policyFlags: o.flags}.Run(t.Context()), "its policy is not valid")
}

func TestSetWarnsOfWhatMayCostMail(t *testing.T) {
	o := newOwner(t)
	set := func(text string) (said string) {
		_, said = printed(t, policySet{o.flags, wallettest.WriteFile(t, "policy.json", text)}.Run)
		return said
	}
	refuses := o.record(t, simple.Delivery{Refuse: []string{"ads"}})
	wallettest.WantSaid(t, set(refuses), "")
	wallettest.WantSaid(t, set(o.record(t, simple.Delivery{Forward: new(targetAt("b.example"))})),
		"this policy sends mail to https://b.example/didcomm, where read will not look")

	mistyped := o.record(t, simple.Delivery{Copies: []policy.Target{{ServiceDID: "did:key:zTypo", ServiceID: "did:key:zTypo#cache", Weight: 1}}})
	o.answers["policy"] = answer{http.StatusOK, mistyped}
	wallettest.WantSaid(t, set(mistyped), "policy.json:1: did:key:zTypo: ")

	o.answers["policy"] = answer{http.StatusInternalServerError, `{"error":"damaged","code":"policy_damaged","revision":3}`}
	wallettest.WantSaid(t, set(refuses), "was damaged. None of its rules and limits are kept")
}

func TestAnEditKeepsTheOtherRules(t *testing.T) {
	o := newOwner(t)
	var d simple.Delivery
	for i := range simple.MaxCopies {
		d.Copies = append(d.Copies, relayAt(fmt.Sprintf("friend%d.example", i), "#cache"))
	}
	o.answers["policy"] = answer{http.StatusOK, o.record(t, d)}
	stdout, _ := printed(t, policyArchive{policyFlags: o.flags}.Run)
	wallettest.WantSaid(t, stdout, "https://friend0.example/didcomm")
	wallettest.WantSaid(t, stdout, "in the archive")
	wallettest.WantError(t, policyCopyTo{o.flags, "did:web:more.example#cache"}.Run(t.Context()), "which is the maximum")

	o.answers["policy"] = answer{http.StatusOK, strings.Replace(o.record(t, simple.Delivery{Refuse: []string{"ads"}}), "TagEquals", "TagPrefix", 1)}
	wallettest.WantError(t, policyArchive{policyFlags: o.flags}.Run(t.Context()), "written by hand, and this command would lose part of it")
}

func TestATargetMayBeTheServiceOfADID(t *testing.T) {
	o := newOwner(t)
	peer, _ := wallettest.SavedIdentity(t, "https://relay.example/didcomm")
	for service, want := range map[string]string{
		"did:web:agent.example#didcomm":  "",
		string(peer.DID()) + "#service":  "",
		"did:web:agent..example#didcomm": "is mistyped",
	} {
		printed(t, func(ctx context.Context) error {
			wallettest.WantError(t, policyCopyTo{o.flags, service}.Run(ctx), want)
			return nil
		})
	}
}

func TestCopyToSaysWhatLimitsTheCopies(t *testing.T) {
	o := newOwner(t)
	_, said := printed(t, policyCopyTo{o.flags, "did:cid:bagaaierapdpgxbtqcebmv5vvwrbjgctbg3cwsazw2kjnsaf6hrwhkqeezhna#relay"}.Run)
	wallettest.WantSaid(t, said, "only one sender's room")
	wallettest.WantSaid(t, said, fmt.Sprintf("run: holdmail policy show --relay %s --audience %[1]s --identity ", o.flags.Relay))
}

func TestCopyToAndForwardToWarnOfAShorterLifetime(t *testing.T) {
	o, other := newOwner(t), newOwner(t)
	o.answers["ceilings"] = answer{http.StatusOK, `{"relay":{"requested_cache_seconds":86400}}`}
	other.answers["ceilings"] = answer{http.StatusOK, `{"relay":{"requested_cache_seconds":60}}`}
	other.answers["did.json"] = answer{http.StatusOK, `{"id":"did:web:b.example","service":[` +
		`{"id":"#relay","type":"DIDCommMessaging","serviceEndpoint":"https://b.example/didcomm"}]}`}
	to := other.flags.Relay
	for _, o.flags.Persona = range []string{"", "work"} {
		_, said := printed(t, policyCopyTo{o.flags, to}.Run)
		wallettest.WantSaid(t, said, "the copies at "+to+" expire sooner than your mail: after 1m0s instead of 1d")
		_, said = printed(t, policyForwardTo{o.flags, to}.Run)
		wallettest.WantSaid(t, said, "forwarded to "+to+" expires sooner than it does here: after 1m0s instead of 1d")
	}
}

func TestForwardToNamesThePersonasThatStay(t *testing.T) {
	o := newOwner(t)
	o.answers["report"] = answer{http.StatusOK, jsonOf(t, status.Routes{Staying: []string{"work", "x; rm -r"}})}
	stdout, _ := printed(t, policyForwardTo{o.flags, "did:cid:bagaaierapdpgxbtqcebmv5vvwrbjgctbg3cwsazw2kjnsaf6hrwhkqeezhna#relay"}.Run)
	wallettest.WantSaid(t, stdout, "--persona ")
	wallettest.WantSaid(t, stdout, "#relay --persona work\n")
}

func TestExplainNamesThePoliciesThatItCannotSee(t *testing.T) {
	o := newOwner(t)
	o.flags.Persona = "work"
	o.answers["ceilings"] = answer{http.StatusOK, jsonOf(t, policy.Ceilings{Persona: policy.Registration{Operator: "did:web:boss.example", Active: true}})}
	o.answers["did:web:boss.example"] = answer{http.StatusBadRequest, `{"error":"a proof is missing"}`}
	stdout, _ := printed(t, policyExplain{policyFlags: o.flags}.Run)
	wallettest.WantSaid(t, stdout, "only to its operator, did:web:boss.example. Its rules go before these")

	o.answers["ceilings"] = answer{http.StatusOK, jsonOf(t, policy.Ceilings{Persona: policy.Registration{Operator: o.owner.DID(), Active: true}})}
	o.answers["policy"] = answer{http.StatusUnauthorized, `{"error":"this is not the root key"}`}
	stdout, _ = printed(t, policyExplain{policyFlags: o.flags}.Run)
	wallettest.WantSaid(t, stdout, "shows the policy of the DID only to its root key")
}
