package policycmd

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/policy"
)

func TestAnEditedPolicyCanBeSavedAndSetAgain(t *testing.T) {
	owner, _ := wallettest.SavedIdentity(t, "")
	office := relayAt("office.example", "#relay")
	for _, tt := range []struct {
		name, persona string
		delivery      simple.Delivery
		otherDIDs     []string
	}{
		{"refuse", "", simple.Delivery{Refuse: []string{"ads"}}, nil},
		{"forward", "", simple.Delivery{Forward: &office}, []string{office.ServiceDID}},
		{"forward for a persona", "work", simple.Delivery{Forward: &office}, []string{office.ServiceDID}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := account{owner: owner, persona: tt.persona}
			p := a.emptyPolicy()
			p.Rules = tt.delivery.Rules()
			text, err := json.Marshal(policy.Record{Policy: &p})
			if err != nil {
				t.Fatal(err)
			}
			file, err := readPolicyFile(wallettest.WriteFile(t, "policy.json", string(text)))
			if err != nil {
				t.Fatal(err)
			}
			wallettest.WantError(t, a.checkScope(file.Policy), "")
			if file.persona() != tt.persona {
				t.Errorf("persona = %q, want %q", file.persona(), tt.persona)
			}
			got := didsOf(file.Policy)
			for _, want := range append(tt.otherDIDs, string(owner.DID())) {
				if !slices.Contains(got, want) {
					t.Errorf("didsOf = %q, want %s among them", got, want)
				}
			}
		})
	}
}

func TestAPolicyForOtherMailIsRefused(t *testing.T) {
	ann, _ := wallettest.SavedIdentity(t, "")
	bob, _ := wallettest.SavedIdentity(t, "")
	for _, tt := range []struct {
		name           string
		author, setter account
		want           string
	}{
		{"another DID", account{owner: bob}, account{owner: ann}, "operator_did is " + string(bob.DID())},
		{"another persona", account{owner: ann, persona: "home"}, account{owner: ann, persona: "work"}, `not the persona "work"`},
		{"no persona", account{owner: ann}, account{owner: ann, persona: "work"}, `not the persona "work"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			wallettest.WantError(t, tt.setter.checkScope(new(tt.author.emptyPolicy())), tt.want)
		})
	}
}

func TestARefusedTargetIsNamedByItsRelay(t *testing.T) {
	p := &policy.Policy{Rules: simple.Delivery{Refuse: []string{"ads"}, Copies: []policy.Target{relayAt("friend.example", "#cache")}}.Rules()}
	for _, tt := range []struct{ name, message, want string }{
		{"a target", "/policy/ruleset/1/action/steps/0/targets/1: it is down", "friend.example/didcomm: it is down"},
		{"another place", "/policy/ruleset/1: it is wrong", "/policy/ruleset/1: it is wrong"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			wallettest.WantError(t, nameTarget(&client.Error{Status: http.StatusUnprocessableEntity, Message: tt.message}, p), tt.want)
		})
	}
}

func TestAdviceForErrorsOfPolicyCalls(t *testing.T) {
	for _, tt := range []struct {
		name      string
		err       error
		want      string
		temporary bool
	}{
		{"no error", nil, "", false},
		{"another name", client.ErrAudience, "add --audience", false},
		{"a concurrent change", &client.Error{Status: http.StatusConflict, Code: "policy_revision_conflict"}, "run the command again", true},
		{"a damaged policy", &client.Error{Status: http.StatusInternalServerError, Code: policyDamaged}, "holdmail policy none", false},
		{"an old relay", &client.Error{Status: http.StatusNotFound}, "needs a newer version", false},
		{"a proxy without the relay", &client.Error{Status: http.StatusNotFound}, "Check the URL", false},
		{"a 404 of a current relay", &client.Error{Status: http.StatusNotFound, Code: "x", Message: "no such thing"}, "no such thing", false},
		{"a busy relay", &client.Error{Status: http.StatusServiceUnavailable, Message: "busy"}, "busy", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := policyError(tt.err)
			wallettest.WantError(t, err, tt.want)
			wallettest.WantTemporary(t, err, tt.temporary)
		})
	}
}

func TestRecipientOfExplain(t *testing.T) {
	owner, _ := wallettest.SavedIdentity(t, "")
	for _, tt := range []struct {
		name, persona string
		want          did.ID
		err           string
	}{
		{"", "", owner.DID(), ""},
		{"", "work", owner.DID(), ""},
		{"did:web:bob.example", "work", "did:web:bob.example", ""},
		{"bob", "", "", "--to: "},
		{"did:key:zTypo", "", "", "--to: "},
		{"", "..", "", "--to: "},
	} {
		t.Run(tt.name+"@"+tt.persona, func(t *testing.T) {
			id, persona, err := recipient(owner, tt.name, tt.persona)
			wallettest.WantError(t, err, tt.err)
			if err == nil && (id != tt.want || persona != tt.persona) {
				t.Errorf("recipient = %s, %q; want %s, %q", id, persona, tt.want, tt.persona)
			}
		})
	}
}
