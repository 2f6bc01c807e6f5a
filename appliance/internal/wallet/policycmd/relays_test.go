package policycmd

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/policy"
)

func targetAt(host string) policy.Target {
	id := "did:web:" + host + ":didcomm"
	return policy.Target{ServiceDID: id, ServiceID: id + "#relay", Weight: 1}
}

func TestForwardToAddsTheRelayThatTheUserHasNamed(t *testing.T) {
	const a, b = "https://a.example/didcomm", "https://b.example/didcomm"
	var eight []string
	for i := range wallet.MaxRelays {
		eight = append(eight, fmt.Sprintf("https://%d.example", i))
	}
	for _, tt := range []struct {
		name, to   string
		target     policy.Target
		list, want []string
		says       string
		removed    bool
	}{
		{name: "after the relay in the DID", to: b, target: targetAt("b.example"), want: []string{a, b}, says: "added " + b},
		{name: "in another spelling", to: "https://B.example:443/", list: []string{a, b}, want: []string{a, b}},
		{name: "a full list", to: b, list: eight, want: eight, says: "leave one out of: holdmail identity relays --file "},
		{name: "a service without a URL", to: "did:cid:x#a", target: policy.Target{ServiceDID: "did:cid:x", ServiceID: "did:cid:x#a"}, says: a + " URL\n"},
		{name: "the file cannot be changed", to: b, removed: true, says: "holdmail read --relay " + b + " --identity "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			owner, file := wallettest.SavedIdentity(t, a, tt.list...)
			if tt.removed {
				wallettest.WantError(t, os.Remove(file), "")
			}
			stdout, said := wallettest.Printed(t, func() error {
				policyForwardTo{policyFlags{Identity: file, Socks: wallettest.NamedRelays(t, nil)}, tt.to}.addRelay(t.Context(), account{relay: &client.Client{}, owner: owner, address: a}, tt.target)
				return nil
			})
			if stdout != "" || !strings.Contains(said, tt.says) || tt.says == "" && said != "" {
				t.Errorf("printed %q and %q, want %q on standard error", stdout, said, tt.says)
			}
			if tt.removed {
				return
			}
			if saved, err := identity.Open(file); err != nil || !slices.Equal(saved.Relays(), tt.want) {
				t.Errorf("the identity is %v, %v; want the relays %q", saved, err, tt.want)
			}
		})
	}
}

func TestARelayWithAnotherNameIsListedOnlyForAForward(t *testing.T) {
	const a, b = "http://a.example/didcomm", "http://b.example/didcomm"
	for _, tt := range []struct {
		name, nameOfA, nameOfB string
		forward, listed        bool
		says                   string
	}{
		{"a copy", a, b, false, true, "sees your IP address at each read\nholdmail: to take it off the list, run: holdmail identity relays --file "},
		{"the user's relay has another name", "https://c.example", b, false, false, a + " calls itself https://c.example: use that URL"},
		{"the user's relay has no name", "", b, false, false, "HOLDMAIL_PUBLIC_URL"},
		{"the other relay has another port", a, "http://b.example:81", false, false, "holdmail read --relay " + b},
		{"a forward", a, "https://c.example", true, true, "calls itself https://c.example"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			owner, file := wallettest.SavedIdentity(t, "", a)
			flags := policyFlags{Identity: file, Socks: wallettest.NamedRelays(t, map[string]string{"a.example": tt.nameOfA, "b.example": tt.nameOfB})}
			add := policyCopyTo{flags, b}.addRelay
			if tt.forward {
				add = policyForwardTo{flags, b}.addRelay
			}
			_, said := wallettest.Printed(t, func() error { add(t.Context(), account{owner: owner, address: a}, targetAt("b.example")); return nil })
			wallettest.WantSaid(t, said, tt.says)
			if saved, err := identity.Open(file); err != nil || slices.Contains(saved.Relays(), b) != tt.listed {
				t.Errorf("the identity is %v, %v; want %s listed: %v", saved, err, b, tt.listed)
			}
		})
	}
}

func TestThePolicyIsAtTheFirstRelayOfTheAddress(t *testing.T) {
	const a, b, c = "https://a.example", "https://b.example", "https://c.example"
	for list, want := range map[string]string{b + " " + a: a, b + " " + c: b, "": a + "/didcomm"} {
		owner, _ := wallettest.SavedIdentity(t, a+"/didcomm", strings.Fields(list)...)
		if got := mainRelay(owner); got != want {
			t.Errorf("with the list %q, the relay is %s, want %s", list, got, want)
		}
	}
}

func TestSetPrintsOneCommandForAllUnreadRelays(t *testing.T) {
	for count, want := range map[int]string{2: "run", 7: "run", 8: "leave one out of"} {
		relays := []string{"https://own.example/didcomm"}
		step := policy.Step{ID: "s", Type: policy.Forward}
		for i := range count {
			step.Targets = append(step.Targets, targetAt(fmt.Sprintf("r%d.example", i)))
			relays = append(relays, step.Targets[i].Describe())
		}
		owner, file := wallettest.SavedIdentity(t, relays[0])
		p := &policy.Policy{Rules: []policy.Rule{{Action: policy.Action{Entry: "s", Steps: []policy.Step{step}}}}}
		_, said := wallettest.Printed(t, func() error {
			policyFlags{Identity: file}.warnOfUnread(account{relay: &client.Client{}, owner: owner}, p)
			return nil
		})
		wallettest.WantSaid(t, said, "holdmail identity relays")
		wallettest.WantSaid(t, said, want+": "+wallet.ListCommand(file, relays)+"\n")
	}
}
