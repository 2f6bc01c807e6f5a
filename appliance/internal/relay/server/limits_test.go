package server

import (
	"log/slog"
	"math"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/ratelimit"
)

func TestEveryCallHasAClassWithABudget(t *testing.T) {
	c := memoryConfig(t)
	setup := newKey(t).Setup()
	c.Webhook.Setups = []seal.Setup{setup}
	a, err := New(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	limiter := ratelimit.New(ratelimit.Options{Budgets: admissionOptions(c).Budgets, MaxSources: 1})
	calls := 0
	budgets := newAdmission(c, nil)
	for _, table := range append(a.apis(budgets)("", nil), a.hooks(budgets)("")) {
		for _, route := range table.Routes {
			calls++
			want := ratelimit.Read
			path := strings.TrimPrefix(route.Path, "/as/:persona") // the same calls exist below this prefix
			switch {
			case path == "/health" || path == "/api/v1/capabilities":
				want = api.Free
			case strings.HasPrefix(route.Path, "/hooks/") || strings.HasPrefix(route.Path, "/relay/"):
				want = api.ChargedByHandler
			case route.Method == http.MethodPost && (path == "" || path == "/" || path == "/archive" || strings.HasSuffix(path, "/messages") || strings.HasSuffix(path, "/deliver")):
				want = ratelimit.Deposit
			}
			if route.Class != want {
				t.Errorf("%s %s: class %q, want %q", route.Method, route.Path, route.Class, want)
			}
			for _, class := range []ratelimit.Class{want, admission.ByOnion(want)} {
				_, _ = limiter.Take(class, ratelimit.Source{}, math.MaxInt64) // the whole budget
				if _, err := limiter.Take(class, ratelimit.Source{}, math.MaxInt64); want != api.Free && want != api.ChargedByHandler && err == nil {
					t.Errorf("%s %s: class %q has no budget", route.Method, route.Path, class)
				}
			}
		}
	}
	if calls < 17 {
		t.Errorf("found %d calls, want at least 17", calls)
	}
}

func TestWithoutRateLimitsNoCallIsRefused(t *testing.T) {
	c := memoryConfig(t)
	c.RateLimit = false
	c.ReadGlobal, c.DepositGlobal = 1, 1
	url, stop := start(t, c)
	defer stop()
	for range 20 {
		answer, err := http.Get(url + "/api/v1/challenge")
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Fatalf("%s, want 200", answer.Status)
		}
	}
}

func TestWaitingFetchesUseAtMostHalfOfTheConnections(t *testing.T) {
	for _, tt := range []struct{ setting, connections, want int }{{256, 512, 256}, {256, 300, 150}, {10, 512, 10}, {0, 512, 0}} {
		if got := maxWaiters(config.Config{MaxWaiters: tt.setting}, tt.connections); got != tt.want {
			t.Errorf("a limit of %d waiters, %d connections: %d fetches may wait, want %d", tt.setting, tt.connections, got, tt.want)
		}
	}
}

func TestTheLargestUploadFitsIntoTheSmallestAllowedMemoryBudget(t *testing.T) {
	for _, upload := range []int64{1, 512 << 10, 5 << 20, 1 << 30} {
		for _, engine := range []string{"bolt", "memory"} {
			c := config.Config{UploadLimit: upload, Engine: engine}
			c.MemoryBudget = config.MinMemory(c)
			if err := newMemory(c, c.MaxConnections).BeginFor(source.Source{Listener: "tcp"}, nil).Reserve(footprint.Body(upload)); err != nil {
				t.Errorf("%s, uploads of %d bytes, a budget of %d: %v", engine, upload, c.MemoryBudget, err)
			}
		}
	}
}

func TestAllRequestsThroughTorShareHalfOfTheMemory(t *testing.T) {
	c := testConfig(t)
	circuit := func(id string) source.Source {
		return source.Source{Key: netip.MustParsePrefix("fc00:dead:beef:4dad::" + id + "/128"), Listener: "onion", Onion: true}
	}
	unknown := source.Source{Listener: "onion", Onion: true}
	eighth := c.MemoryBudget / 8 * 31 / 32 // a part of the budget is kept for small reservations
	circuits := func(ids ...string) (sources []source.Source) {
		for _, id := range ids {
			sources = append(sources, circuit(id))
		}
		return sources
	}
	for _, tt := range []struct {
		name     string
		requests []source.Source // each reserves an eighth of the memory
		fit      int
	}{
		{"one circuit", circuits("0:1", "0:1", "0:1"), 2},
		{"many circuits", circuits("0:1", "0:2", "0:3", "0:4", "0:5"), 4},
		{"unknown circuits", []source.Source{unknown, unknown, unknown, unknown, unknown}, 4},
		{"many circuits, and a request without Tor", append(circuits("0:1", "0:2", "0:3", "0:4", "0:5"), source.Source{Listener: "tcp"}), 5},
	} {
		t.Run(tt.name, func(t *testing.T) {
			memory, fit := newMemory(c, c.MaxConnections), 0
			for _, from := range tt.requests {
				if memory.BeginFor(from, nil).Reserve(eighth) == nil {
					fit++
				}
			}
			if fit != tt.fit {
				t.Errorf("%d requests got their memory, want %d", fit, tt.fit)
			}
		})
	}
}

func TestByDefaultTheLargestUploadFitsIntoTheShareOfASource(t *testing.T) {
	c := testConfig(t)
	if need := config.UploadMemory(c); need > c.MemoryBudget/4 {
		t.Errorf("the largest upload needs %d bytes, want at most %d, a quarter of the memory", need, c.MemoryBudget/4)
	}
	setup := newKey(t).Setup()
	withHooks := c
	withHooks.Webhook.Setups = []seal.Setup{setup}
	for _, c := range []config.Config{c, withHooks} {
		if limit := heapLimit(c); limit > 112<<20 {
			t.Errorf("the heap limit is %d MiB with webhooks %v, want at most 112 MiB", limit>>20, c.Webhook.On())
		}
	}
	if need := config.UploadMemory(withHooks); need > c.MemoryBudget/4 {
		t.Errorf("the largest delivery needs %d bytes, want at most %d, a quarter of the memory", need, c.MemoryBudget/4)
	}
}

func TestTheLimitOfOpenFilesLimitsConnections(t *testing.T) {
	for _, tt := range []struct {
		files  uint64
		wanted int
		want   int
	}{
		{1 << 62, 512, 512},
		{512 + otherFiles, 512, 512},
		{511 + otherFiles, 512, 511},
		{100, 512, 50},
		{1, 512, 1},
	} {
		if got := connectionsWithin(tt.files, tt.wanted); got != tt.want {
			t.Errorf("connectionsWithin(%d, %d) = %d, want %d", tt.files, tt.wanted, got, tt.want)
		}
	}
}
