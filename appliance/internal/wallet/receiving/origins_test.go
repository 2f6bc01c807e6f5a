package receiving

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

// serviceAt returns a target that stands for the relay at an address.
func serviceAt(t *testing.T, address string) policy.Target {
	id := string(wallettest.NewAddress(t, address).DID())
	return policy.Target{ServiceDID: id, ServiceID: id + "#service", Weight: 1}
}

// showing returns a handler that answers with a policy.
func showing(d simple.Delivery) http.HandlerFunc {
	const id = "did:web:ann.example"
	p := policy.Policy{Scope: policy.Scope{Type: policy.DIDScope, DID: id}, Operator: id, Revision: 1, Rules: d.Rules()}
	return func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string]any{"revision": 1, "policy": p})
	}
}

// policyRelay returns an empty relay with handlers for the main policy, and for the policy of any persona. Its
// report names the persona work under a member, unless that is "".
func policyRelay(t *testing.T, main, persona http.HandlerFunc, member string) *httptest.Server {
	empty, err := url.Parse(wallettest.NewLossyRelay(t, nil).URL)
	wallettest.WantError(t, err, "")
	mux := http.NewServeMux()
	relay := httptest.NewServer(mux)
	t.Cleanup(relay.Close)
	mux.Handle("/", httputil.NewSingleHostReverseProxy(empty))
	mux.HandleFunc("/api/v1/challenge", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string]string{"challenge": strings.Repeat("a", 43), "audience": relay.URL})
	})
	mux.HandleFunc("/delivery-policies/report", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string][]string{member: {"work"}})
	})
	mux.Handle("/delivery-policies/dids/", main)
	mux.Handle("/delivery-policies/personas/", persona)
	return relay
}

func TestALossGetsANoteOnlyIfAnotherRelayShowsItsPolicy(t *testing.T) {
	friend := wallettest.NewLossyRelay(t, &status.Losses{Expired: wallettest.LossOn(3, 2), Refused: wallettest.LossOn(5, 2)})
	there := serviceAt(t, friend.URL)
	copies, forwards, plain := showing(simple.Delivery{Copies: []policy.Target{there}}), showing(simple.Delivery{Forward: &there}), showing(simple.Delivery{Archive: true})
	fails := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
	for _, tt := range []struct {
		name               string
		main, persona      http.HandlerFunc
		member             string // of the report, for a persona that the address lacks
		isGone, isFallback bool
		notes              int
	}{
		{name: "copies", main: copies, persona: plain, notes: 2},
		{name: "copies of the persona", main: plain, persona: copies, notes: 2},
		{name: "the persona forwards", main: copies, persona: forwards, notes: 1},
		{name: "another persona is not asked for", main: copies, persona: fails, member: "stayingPersonas", notes: 2},
		{name: "another persona forwards", main: copies, persona: forwards, member: "forwardingPersonas", notes: 1},
		{name: "another persona is not shown", main: copies, persona: fails, member: "forwardingPersonas"},
		{name: "neither", main: plain, persona: plain},
		{name: "the persona is not shown", main: copies, persona: fails},
		{name: "the relay is gone", main: copies, persona: plain, isGone: true},
		{name: "a fallback", main: copies, persona: plain, isFallback: true},
	} {
		for _, command := range []string{"read", "follow"} {
			t.Run(tt.name+"/"+command, func(t *testing.T) {
				own := policyRelay(t, tt.main, tt.persona, tt.member)
				c := collectorOf(t, own.URL, friend.URL)
				address := []string{own.URL + "/didcomm/as/work"}
				if tt.member != "" {
					address = []string{own.URL}
				}
				if tt.isFallback {
					address = append(address, friend.URL)
				}
				c.owner = wallettest.NewAddress(t, address[0], address[1:]...)
				if tt.isGone {
					own.Close()
				}
				said := untilRefusals(t, c, command)
				hasCounts := strings.Count(said, "3 messages expired") == 1 && strings.Count(said, "5 deposits were refused") == 1
				if !hasCounts || strings.Count(said, "may have been") != tt.notes {
					t.Errorf("said %q, want both counts and %d notes", said, tt.notes)
				}
			})
		}
	}
}

// untilRefusals returns the warnings of a read, or of a follow up to its warning of refusals.
func untilRefusals(t *testing.T, c collector, command string) string {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	c.Notify = func(n notice.Notice) error {
		if strings.Contains(n.Text, "were refused") {
			stop()
		}
		return notice.Print(n)
	}
	show := func() error { return nil }
	_, said := wallettest.Printed(t, func() error {
		if command == "follow" {
			return c.follow(ctx, func() bool { return true }, show)
		}
		c.collect(ctx, show) // it fails if a relay is gone
		return nil
	})
	return said
}

func TestFollowPrintsAWaitingWarningWhenItEnds(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	silent := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	own, friend := policyRelay(t, silent, silent, ""), wallettest.NewLossyRelay(t, &status.Losses{Expired: wallettest.LossOn(3, 2)})
	friend.Fetched = func(calls int) {
		if calls == 2 {
			stop()
		}
	}
	c := collectorOf(t, own.URL, friend.URL)
	c.owner = wallettest.NewAddress(t, own.URL)
	_, said := wallettest.Printed(t, func() error { return c.follow(ctx, func() bool { return true }, func() error { return nil }) })
	wallettest.WantSaid(t, said, "3 messages expired")
}

func TestWhichLossesMayHaveAnOrigin(t *testing.T) {
	const own, friend = "https://own.example/didcomm", "https://friend.example"
	address := wallettest.NewAddress(t, own)
	bare, _ := wallettest.SavedIdentity(t, "", own, friend)
	moved, _ := wallettest.SavedIdentity(t, "", friend, own)
	losses := &lossQueue{origin: func(string) wallet.Origin { return wallet.Origin{Copied: true} }}
	for name, tt := range map[string]struct {
		owner       *identity.Identity
		isOld, want bool
	}{
		"an address":                          {address, false, true},
		"an old address":                      {address, true, false},
		"the second relay of a DID with none": {bare, false, true},
		"the first relay of a DID with none":  {moved, false, false},
	} {
		a := adviser{owner: tt.owner, isOld: tt.isOld, losses: losses}
		if got := a.originAt(friend).Copied; got != tt.want {
			t.Errorf("%s: copied is %v, want %v", name, got, tt.want)
		}
	}
}

func TestALossThatAnotherReadReportsMeanwhileIsNotRepeated(t *testing.T) {
	const own, friend = "https://own.example", "https://friend.example"
	counted := status.Losses{Expired: wallettest.LossOn(3, 2)}
	c := collectorOf(t, own, friend)
	c.owner = wallettest.NewAddress(t, own)
	other := adviser{account: c.account}
	slow := adviser{account: c.account, losses: &lossQueue{origin: func(string) wallet.Origin {
		other.warnOfNewLosses(friend, counted, false)
		return wallet.Origin{}
	}}}
	_, said := wallettest.Printed(t, func() error { slow.warnOfNewLosses(friend, counted, false); return nil })
	if strings.Count(said, "3 messages expired") != 1 {
		t.Errorf("said %q, want one warning", said)
	}
}
