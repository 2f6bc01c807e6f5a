package appliance

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/resolve"
)

func TestResolversAreAskedInTheOrderOfTheSetting(t *testing.T) {
	const (
		keyed = did.ID("did:key:zQ3shokFTS3brHcDQrn82RUDfCZESWL1ZdCEJwekUDPQiYBme")
		cid   = did.ID("did:cid:ann")
	)
	for _, tt := range []struct {
		resolvers string
		asked     []string // DIDs that the Gatekeeper is asked for
		found     []did.ID
	}{
		{"", []string{string(cid)}, []did.ID{keyed, cid}},
		{"gatekeeper", []string{string(keyed), string(cid)}, []did.ID{keyed, cid}},
		{"gatekeeper,key", []string{string(keyed), string(cid)}, []did.ID{keyed, cid}},
		{"web,key", nil, []did.ID{keyed}},
		{"jwk,peer", nil, nil},
	} {
		t.Run(tt.resolvers, func(t *testing.T) {
			var asked []string
			gatekeeper := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked = append(asked, r.URL.Path[len("/api/v1/did/"):])
				fmt.Fprint(w, `{"didDocument":{"verificationMethod":[{"publicKeyJwk":{"kty":"EC","crv":"secp256k1","x":"h0wVx_2iDlOcblulc8E5iEw1EYh5n1RYtLQfeSTyNc0","y":"O2EATIGbu6DezKFptj5scAIRntgfecanVNXxat1rnwE"}}]}}`)
			}))
			defer gatekeeper.Close()
			c, _, err := config.Load(config.Flags{}, []string{"HOME=/root", "ARCHON_GATEKEEPER_URL=" + gatekeeper.URL, "HOLDMAIL_RESOLVERS=" + tt.resolvers})
			if err != nil {
				t.Fatal(err)
			}
			r, err := openResolvers(c)
			if err != nil {
				t.Fatal(err)
			}
			var found []did.ID
			for _, id := range []did.ID{keyed, cid} {
				doc, err := r.Resolve(t.Context(), id)
				if err == nil && doc.ID == string(id) {
					found = append(found, id)
				} else if !errors.Is(err, resolve.ErrNotFound) {
					t.Errorf("Resolve(%s) = %v, %v; want the document or %v", id, doc, err, resolve.ErrNotFound)
				}
			}
			if err := r.Close(); err != nil {
				t.Error(err)
			}
			if !slices.Equal(asked, tt.asked) || !slices.Equal(found, tt.found) {
				t.Errorf("found %v and asked the Gatekeeper for %v, want %v and %v", found, asked, tt.found, tt.asked)
			}
		})
	}
}

// failingResolver is a resolve.Resolver that returns its error.
type failingResolver struct{ err error }

func (r failingResolver) Resolve(context.Context, did.ID) (did.Document, error) {
	return did.Document{}, r.err
}

func TestAMissingNodeIsToldFromOneThatIsDown(t *testing.T) {
	down, unknown := resolve.ErrUnreachable, resolve.ErrNotFound
	for _, tt := range []struct {
		setting string
		lookups []error
		want    string
	}{
		{"HOLDMAIL_NODE_URL=", []error{down}, "missing"},
		{"HOLDMAIL_NODE_URL=", []error{unknown, down}, "down"},
		{"HOLDMAIL_NODE_URL=https://node.example", []error{down}, "down"},
		{"ARCHON_GATEKEEPER_URL=https://node.example", []error{down}, "down"},
		{"ARCHON_GATEKEEPER_URL=https://node.example", []error{down, unknown}, "up"},
	} {
		c, _, err := config.Load(config.Flags{}, []string{"HOME=/root", tt.setting})
		if err != nil {
			t.Fatal(err)
		}
		var gatekeeper resolve.Watched
		for _, result := range tt.lookups {
			gatekeeper.Resolver = failingResolver{result}
			_, _ = gatekeeper.Resolve(t.Context(), "did:cid:ann")
		}
		if got := gatekeeperState(&gatekeeper, c); got != tt.want {
			t.Errorf("with %s, the state after %v is %s, want %s", tt.setting, tt.lookups, got, tt.want)
		}
	}
}
