package services_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/policy"
)

const onion = "2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion"

// documents are the services of the DIDs that exist.
type documents map[did.ID][]did.Service

func (d documents) Services(_ context.Context, id did.ID) ([]did.Service, error) {
	if id == "did:web:down.example" {
		return nil, resolve.ErrUnreachable
	}
	if found, ok := d[id]; ok {
		return found, nil
	}
	return nil, resolve.ErrNotFound
}

// relay returns the services of a relay, as another relay reads them.
func relay(endpoint string) (did.ID, []did.Service) {
	id, document := services.NameOf(endpoint)
	_, found := did.ParseServices(document)
	return id, found
}

func newDirectory(t testing.TB) *services.Directory {
	t.Helper()
	d := &services.Directory{Allow: policy.EndpointRules{Onion: true}}
	for _, endpoint := range []string{"https://own.example/didcomm", "http://" + onion + "/didcomm"} {
		own, err := safehttp.ParseEndpoint(endpoint)
		if err != nil {
			t.Fatal(err)
		}
		id, _ := relay(endpoint)
		d.Names, d.Endpoints = append(d.Names, id), append(d.Endpoints, own)
	}
	id, other := relay("https://other.example/didcomm")
	agent := func(endpoints ...string) []did.Service {
		return []did.Service{{ID: "#agent", Types: []string{"DIDCommMessaging"}, Endpoints: endpoints}}
	}
	d.Resolver = documents{
		id:                    other,
		"did:web:agent":       agent("wss://agent.example", "https://agent.example/in", "http://agent.example", "https://b.example"),
		"did:web:mediated":    agent(),
		"did:web:private":     agent("https://192.168.1.20", "https://pi.local"),
		"did:web:plain":       agent("http://agent.example"),
		"did:web:mediator":    agent("did:web:agent"),
		"did:web:ann":         agent("https://own.example/didcomm/as/work"),
		"did:web:own-archive": {{ID: "#keep", Types: []string{policy.ArchiveService}, Endpoints: []string{"https://own.example:443/didcomm/archive/"}}},
		"did:web:neighbour":   agent("https://own.example/didcomms"),
	}
	return d
}

func TestLocate(t *testing.T) {
	d := newDirectory(t)
	for _, tt := range []struct {
		id, step string
		want     string // endpoints, "here", or a part of the error
	}{
		{"did:web:other.example:didcomm#relay", policy.Forward, "[https://other.example/didcomm]"},
		{"did:web:other.example:didcomm#cache", policy.Store, "[https://other.example/didcomm]"},
		{"did:web:other.example:didcomm#archive", policy.Archive, "[https://other.example/didcomm/archive]"},
		{"did:web:other.example:didcomm#didcomm", policy.Forward, "[https://other.example/didcomm]"},
		{"did:web:other.example:didcomm#didcomm", policy.Store, "[https://other.example/didcomm]"},
		{"did:web:agent#agent", policy.Store, "[https://agent.example/in https://b.example]"},

		{policy.Here + "#cache", policy.Store, "here"},
		{"did:web:own.example:didcomm#archive", policy.Archive, "here"},
		{string(d.Names[1]) + "#relay", policy.Forward, "here"},
		{"did:web:ann#agent", policy.Forward, "here"},
		{"did:web:own-archive#keep", policy.Archive, "here"},
		{"did:web:neighbour#agent", policy.Forward, "[https://own.example/didcomms]"},

		{"did:web:other.example:didcomm#cache", policy.Forward, "its type"},
		{"did:web:other.example:didcomm#didcomm", policy.Archive, "its type"},
		{"did:web:other.example:didcomm#cache", "Send", "its type"},
		{policy.Here + "#cache", policy.Archive, "its type"},
		{policy.Here + "#other", policy.Store, "no service with this id"},
		{"did:web:other.example:didcomm#Cache", policy.Store, "no service with this id"},
		{"did:web:unknown#cache", policy.Store, "DID not found"},
		{"did:web:mediated#agent", policy.Store, "further encryption"},
		{"did:web:private#agent", policy.Store, "local name"},
		{"did:web:plain#agent", policy.Store, "https"},
		{"did:web:mediator#agent", policy.Store, "invalid endpoint"},
	} {
		t.Run(tt.id[:min(len(tt.id), 40)]+" "+tt.step, func(t *testing.T) {
			bare, _, _ := strings.Cut(tt.id, "#")
			place, err := d.Locate(t.Context(), policy.Target{ServiceDID: bare, ServiceID: tt.id}, tt.step)
			got := fmt.Sprint(place.Endpoints)
			if place.Here {
				got = "here"
			}
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, tt.want) || err != nil && !errors.Is(err, services.ErrTarget) {
				t.Errorf("Locate = %+v, %v; want %s", place, err, tt.want)
			}
		})
	}
}

func TestLocateTellsAnOutageFromAWrongTarget(t *testing.T) {
	_, err := newDirectory(t).Locate(t.Context(), policy.Target{ServiceDID: "did:web:down.example", ServiceID: "did:web:down.example#cache"}, policy.Store)
	if !errors.Is(err, resolve.ErrUnreachable) || errors.Is(err, services.ErrTarget) {
		t.Errorf("error = %v, want only ErrUnreachable", err)
	}
}

func TestEveryRelayHasItsOwnServices(t *testing.T) {
	for _, step := range []string{policy.Store, policy.Forward, policy.Archive} {
		target := policy.OwnTarget(step)
		place, err := (&services.Directory{}).Locate(t.Context(), target, step)
		if err != nil || !reflect.DeepEqual(place, services.Place{Here: true}) {
			t.Errorf("%s: Locate(%v) = %+v, %v; want this relay", step, target, place, err)
		}
	}
}

func TestNameOf(t *testing.T) {
	for endpoint, want := range map[string]string{
		"https://relay.example/didcomm":    "did:web:relay.example:didcomm",
		"https://relay.example:8443":       "did:web:relay.example%3A8443",
		"http://" + onion + "/didcomm":     "did:peer:2.",
		"https://192.0.2.1:4236/didcomm":   "did:peer:2.",
		"http://relay.example:4236/mailto": "did:peer:2.",
	} {
		id, found := relay(endpoint)
		if !strings.HasPrefix(string(id), want) || len(found) != 4 || found[0].Endpoints[0] != endpoint || found[2].Endpoints[0] != endpoint+"/archive" {
			t.Errorf("%s has the name %s and the services %v", endpoint, id, found)
		}
		if id.Method() == "peer" && !reflect.DeepEqual(did.PeerServices(id), found) {
			t.Errorf("the document of %s differs from the DID", id)
		}
	}
}
