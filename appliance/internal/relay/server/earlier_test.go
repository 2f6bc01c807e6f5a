package server

import (
	"context"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/natloop"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/policy"
)

// cacheAt is a resolver for which each DID has a cache at one endpoint.
type cacheAt string

func (c cacheAt) Services(context.Context, did.ID) ([]did.Service, error) {
	return []did.Service{{ID: "#cache", Types: policy.ServiceTypes(policy.Store), Endpoints: []string{string(c)}}}, nil
}

func TestWithoutNATLoopbackAnEarlierDomainIsHere(t *testing.T) {
	var a *Appliance
	r, c := twoDomains(t, func(opened *Appliance) {
		a = opened
		a.earlier.Probe = func(_ context.Context, _ outgoing.Rule, _, ownHost string) bool { return ownHost == "new.example" }
	})
	ann, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	relay, err := client.New(newEndpoint)
	if err != nil {
		t.Fatal(err)
	}
	relay.HTTP = r.client
	if _, err := relay.Deliver(t.Context(), ann, oldEndpoint, []byte(`{"protected":"e30","ciphertext":"a","recipients":[{"header":{"kid":"did:cid:ben#k"}}]}`)); err != nil {
		t.Errorf("Deliver = %v, want the message stored", err)
	}
	target := policy.Target{ServiceDID: "did:web:old.example:didcomm", ServiceID: "#cache"}
	if place, err := a.dispatch.Directory.Locate(t.Context(), target, policy.Store); !place.Here {
		t.Errorf("the DID of the old name is at %v, %v; want it here", place, err)
	}
	target.ServiceDID = "did:web:agent.example"
	for endpoint, want := range map[cacheAt]bool{oldEndpoint: true, "https://old.example:8443/didcomm": false, "https://other.example/didcomm": false} {
		d := newDirectory(c, resolvers{})
		d.Resolver = endpoint
		if place, err := (natloop.Directory{Directory: d, Domains: a.earlier}).Locate(t.Context(), target, policy.Store); err != nil || place.Here != want {
			t.Errorf("%s is here: %v, %v; want %v", endpoint, place.Here, err, want)
		}
	}
}
