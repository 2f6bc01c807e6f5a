package appliance

import (
	"log/slog"
	"math"
	"net/http"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/admission"
	"github.com/holdmail/holdmail/appliance/api"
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
	for _, table := range append(a.apis(budgets)(""), a.hooks(budgets)("")) {
		for _, route := range table.Routes {
			calls++
			want := ratelimit.Read
			path := strings.TrimPrefix(route.Path, "/as/:persona") // where the same calls are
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
