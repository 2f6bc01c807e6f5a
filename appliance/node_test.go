package appliance

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/ingress/source"
	"github.com/holdmail/holdmail/appliance/request"
)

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
