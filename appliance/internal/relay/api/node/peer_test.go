package node_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/node"
	"github.com/holdmail/holdmail/ratelimit"
)

var peer = string(did.PeerID([]did.Service{{ID: "#mail", Types: []string{"DIDCommMessaging"}, Endpoints: []string{"https://relay.example"}}}))

func TestAPeer2IsLookedUpWithoutTheNode(t *testing.T) {
	document, _ := did.DescribePeer2(did.ID(peer))
	found := `{"didDocument":` + string(document) + `,"didDocumentMetadata":{},"didResolutionMetadata":{}}`
	const invalid = `{"didDocument":{},"didDocumentMetadata":{},"didResolutionMetadata":{"error":"invalidDid"}}`
	n := &recorder{}
	relay, _ := newRelay(serve(t, n), func(o *node.Options) { o.MaxCalls = 0 }) // it needs no slot
	for _, tt := range []struct{ method, did, want string }{
		{"GET", peer, found},
		{"GET", url.QueryEscape(peer), found},
		{"GET", peer + "?confirm=true", found},
		{"HEAD", peer, ""},
		{"GET", peer + "%23key-1", invalid},
		{"GET", peer[:30], invalid},
		{"GET", "did:peer:2", invalid},
		{"GET", peer + strings.Repeat("A", did.MaxLength), invalid},
	} {
		w := httptest.NewRecorder()
		relay.ServeHTTP(w, request(tt.method, "/api/v1/did/"+tt.did))
		if got := n.take(); w.Code != http.StatusOK || w.Body.String() != tt.want || got != nil {
			t.Errorf("%s %.200s: %d %s, and the node got %q; want %s", tt.method, tt.did, w.Code, w.Body, got, tt.want)
		}
	}
}

func TestOtherCallsAboutPeersArePassedOn(t *testing.T) {
	n := &recorder{}
	relay, _ := newRelay(serve(t, n))
	for _, path := range []string{"/api/v1/did/did:peer:4zQm", "/api/v1/did/" + peer + "/genesis", "/1.0/identifiers/" + peer} {
		relay.ServeHTTP(httptest.NewRecorder(), request("GET", path))
		if got := n.take(); !slices.Equal(got, []string{"GET " + path}) {
			t.Errorf("the node got %q, want %s", got, path)
		}
	}
}

func TestTheLookupOfAPeer2IsARead(t *testing.T) {
	var charged []ratelimit.Class
	relay, _ := newRelay("http://node.invalid", func(o *node.Options) {
		o.Patience = 1
		o.Charge = func(class ratelimit.Class, _ api.Handler) api.Handler {
			charged = append(charged, class)
			return api.Refuse(http.StatusTooManyRequests, "spent")
		}
	})
	w := httptest.NewRecorder()
	relay.ServeHTTP(w, request("GET", "/api/v1/did/"+peer))
	if w.Code != http.StatusTooManyRequests || !slices.Equal(charged, []ratelimit.Class{ratelimit.Read}) {
		t.Errorf("%d after a charge of %q, want the refusal of the budget for reads", w.Code, charged)
	}
}
