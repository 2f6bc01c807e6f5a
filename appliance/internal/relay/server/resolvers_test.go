package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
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

func TestAWalletReadsABacklogThroughTheRelay(t *testing.T) {
	c := memoryConfig(t)
	c.NodeURL = "http://node.invalid"
	for name, from := range map[string]source.Source{
		"an address":           {Key: netip.MustParsePrefix("203.0.113.7/32")},
		"IPv6":                 {Key: netip.MustParsePrefix("2001:db8::/64"), Network: netip.MustParsePrefix("2001:db8::/48")},
		"a shared address":     {},
		"a Tor circuit":        {Key: netip.MustParsePrefix("fc00:dead:beef:4dad::1/128"), Onion: true, Listener: "onion"},
		"Tor without circuits": {Onion: true, Listener: "onion"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, budgets := &Appliance{config: c, connections: c.MaxConnections}, newAdmission(c, nil)
				relay := api.Router("", api.NewLog(slog.New(slog.DiscardHandler)), budgets.Charge, a.node(budgets))
				ctx := request.NewContext(t.Context(), &request.Info{Source: from})
				get := func(times int, path string, want int) {
					t.Helper()
					r := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
					for i := range times {
						w := httptest.NewRecorder()
						if relay.ServeHTTP(w, r); w.Code != want {
							t.Fatalf("call %d of %s: %d %s, want %d", i, path, w.Code, w.Body, want)
						}
					}
				}
				const lookup = "/api/v1/did/no!" // is charged, and then answered without the node
				start := time.Now()
				get(2*1000, lookup, http.StatusBadRequest)
				get(int(c.ReadPerSource), "/any/read", http.StatusNotFound)
				if waited := time.Since(start); waited > 0 {
					t.Errorf("the look-ups for 1,000 messages waited for %v, want no wait", waited)
				}
				if from.Known() {
					get(2*1000, lookup, http.StatusBadRequest)
					if waited := time.Since(start); waited != 20*time.Second {
						t.Errorf("those for 1,000 more waited for %v, want 20s", waited)
					}
				}
			})
		})
	}
}
