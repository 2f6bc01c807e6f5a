package didcrypt

import (
	"errors"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

const endpoint = "https://mediator.example/didcomm"

func TestEachMediatorOpensOneForward(t *testing.T) {
	bob, first := newPerson(t, "bob"), newPerson(t, "first", "wss://mediator.example", endpoint)
	second, third := newPerson(t, "second", string(first.ID)), newPerson(t, "third")
	relay := did.PeerID([]did.Service{{ID: "#didcomm", Types: []string{"DIDCommMessaging"}, Endpoints: []string{endpoint}}})
	envelope := anonymous(t, letter(t, "", bob.ID), bob)
	for name, tt := range map[string]struct {
		route did.Route
		hops  []person
	}{
		"a URL":                {did.Route{URI: endpoint}, nil},
		"a relay without keys": {did.Route{URI: string(relay)}, nil},
		"a DID":                {did.Route{URI: string(first.ID)}, []person{first}},
		"routing keys":         {did.Route{URI: endpoint, RoutingKeys: []string{second.secret.KeyID, string(third.ID)}}, []person{second, third}},
		"a signing key":        {did.Route{URI: endpoint, RoutingKeys: []string{third.Signing[0].ID}}, []person{third}},
		"a DID and its key":    {did.Route{URI: string(first.ID), RoutingKeys: []string{first.secret.KeyID}}, []person{first}},
		"three mediators":      {did.Route{URI: string(second.ID), RoutingKeys: []string{third.secret.KeyID}}, []person{first, second, third}},
	} {
		t.Run(name, func(t *testing.T) {
			url, wrapped, err := Wrap(envelope, bob.ID, tt.route, did.ID.Party)
			check(t, err)
			for i, mediator := range tt.hops {
				o, err := mediator.open(wrapped)
				check(t, err)
				body, err := decode[map[string]string](o.Message.Body, "the body")
				check(t, err)
				next := append(tt.hops, bob)[i+1]
				if o.Message.Type != forwardType || o.Message.From != "" || !owns(next.ID, body["next"]) || !o.Message.Attachments[0].JSON {
					t.Fatalf("forward %d is %+v, want one to %s", i, o.Message, next.ID)
				}
				wrapped = o.Message.Attachments[0].Content
			}
			if url != endpoint || string(wrapped) != string(envelope) {
				t.Errorf("%s got %s, want the envelope at %s", url, wrapped, endpoint)
			}
		})
	}
}

func TestUnusableRoutesAreRefused(t *testing.T) {
	first, silent := newPerson(t, "first", endpoint), newPerson(t, "silent")
	const loop = "did:example:loop"
	lookup := func(id did.ID) (did.Party, error) {
		if id == loop {
			return did.Party{ID: loop, Routes: []did.Route{{URI: loop}}}, nil
		}
		return id.Party()
	}
	for name, tt := range map[string]struct {
		route did.Route
		want  error
	}{
		"a WebSocket":             {did.Route{URI: "wss://mediator.example"}, ErrRoute},
		"a loop":                  {did.Route{URI: loop}, ErrRoute},
		"four mediators":          {did.Route{URI: string(first.ID), RoutingKeys: slices.Repeat([]string{silent.secret.KeyID}, 3)}, ErrRoute},
		"no endpoint":             {did.Route{URI: string(silent.ID)}, ErrRoute},
		"a missing key":           {did.Route{URI: endpoint, RoutingKeys: []string{string(first.ID) + "#key-9"}}, ErrRoute},
		"a key of DIDComm v1":     {did.Route{URI: endpoint, RoutingKeys: []string{"GJ1SzoWzavQYfNL9XkaJdrQejfztN4XqdsiV4ct3LXKL"}}, ErrRoute},
		"a mediator without keys": {did.Route{URI: endpoint, RoutingKeys: []string{loop}}, ErrNoKey},
		"an unknown mediator":     {did.Route{URI: "did:web:mediator.example"}, did.ErrElsewhere},
	} {
		if _, _, err := Wrap([]byte("{}"), "did:example:bob", tt.route, lookup); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
	}
}
