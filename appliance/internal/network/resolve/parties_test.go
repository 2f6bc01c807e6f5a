package resolve_test

import (
	"errors"
	"net/http"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
)

func TestPartiesAskOnlyWhereTheyMay(t *testing.T) {
	const members = `"keyAgreement":[{"id":"#k","publicKeyMultibase":"z6LSpbkwyHqicSHNkX3A6yU2ioF7eSAnUrrhNf2yJeEykCim"}],
		"service":[{"type":"DIDCommMessaging","serviceEndpoint":"https://relay.example"}]`
	web := resolve.Parties{Web: &host{document: `{"id":"did:web:ann.example",` + members + `}`}}
	archon := resolve.Parties{Gatekeeper: newGatekeeper(t, respond(200, `{"didDocument":{"id":"did:cid:ann",`+members+`}}`))}
	for _, tt := range []struct {
		parties resolve.Parties
		id      did.ID
		want    error
	}{
		{web, "did:web:ann.example", nil},
		{web, "did:web:bob.example", resolve.ErrNotFound},
		{web, "did:cid:ann", resolve.ErrNotAsked},
		{archon, "did:cid:ann", nil},
		{archon, "did:cid:bob", resolve.ErrNotFound},
		{archon, "did:web:ann.example", resolve.ErrNotAsked},
		{archon, did.ID(long).Canonical(), resolve.ErrNotFound},
	} {
		p, err := tt.parties.Party(t.Context(), tt.id)
		key, _ := p.AgreementKey(string(tt.id) + "#k")
		if !errors.Is(err, tt.want) || (key.Key != nil && len(p.Routes) == 1) != (tt.want == nil) {
			t.Errorf("%s: %+v, %v; want the error %v", tt.id, p, err, tt.want)
		}
	}
}

func TestARelayWithoutANodeIsToldFromAnOutage(t *testing.T) {
	for body, want := range map[string]bool{`{"error":"no such call"}`: true, "<html>": false} {
		g := newGatekeeper(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, http.StatusNotFound) })
		_, err := resolve.Parties{Gatekeeper: g}.Party(t.Context(), "did:cid:ann")
		if !errors.Is(err, resolve.ErrUnreachable) || errors.Is(err, errors.ErrUnsupported) != want {
			t.Errorf("after %s, the error is %v; want ErrUnreachable, and ErrUnsupported = %t", body, err, want)
		}
	}
}
