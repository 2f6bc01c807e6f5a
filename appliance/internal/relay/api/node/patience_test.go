package node

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// limits are a node and budgets that refuse calls until a time.
type limits struct {
	node, read, deposit time.Duration // from the start
	retryAfter          string        // of the node
	start               time.Time
}

// RoundTrip answers for the node, with the body of the request.
func (l *limits) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if time.Since(l.start) < l.node {
		w.Header().Set("Retry-After", l.retryAfter)
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = io.WriteString(w, "of the node")
	} else if r.Body != nil {
		_, _ = io.Copy(w, r.Body)
	}
	return w.Result(), nil
}

func (l *limits) charge(class ratelimit.Class, h api.Handler) api.Handler {
	until := map[ratelimit.Class]time.Duration{ratelimit.Read: l.read, ratelimit.Deposit: l.deposit}[class]
	return func(w http.ResponseWriter, r *http.Request) error {
		if left := until - time.Since(l.start); left > 0 {
			return &api.Error{Status: http.StatusTooManyRequests, Message: "of the budget", RetryAfter: left}
		}
		return h(w, r)
	}
}

// relay returns a handler that waits for a minute, with room for four calls that wait.
func (l *limits) relay() http.Handler {
	l.start = time.Now()
	a := New(Options{
		URL: "http://node.invalid", UploadLimit: 100, MaxCalls: 1, MaxWaiting: 4, Patience: time.Minute, IdleTimeout: time.Minute, Charge: l.charge,
		Limits: func(r *http.Request) []quota.Limit { return []quota.Limit{{Name: r.URL.RawQuery, Max: 1}} },
	})
	a.transport.RegisterProtocol("http", l)
	return api.Router("", api.NewLog(slog.New(slog.DiscardHandler)), l.charge, api.Table{Routes: a.Routes(), Rules: a.Rules()})
}

func TestCallsWaitBeforeTheyAreRefused(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name, method string
		limits       limits
		status       int
		body         string
		took         time.Duration
	}{
		{"for the budget", "GET", limits{read: 60 * s}, 200, "", 60 * s},
		{"not in vain", "GET", limits{read: 61 * s}, 429, "of the budget", 0},
		{"with a body, for both budgets", "POST", limits{read: 3 * s, deposit: 8 * s}, 200, "the body", 8 * s},
		{"as long as the node says", "GET", limits{node: 10 * s, retryAfter: "12"}, 200, "", 12 * s},
		{"until the date that the node names", "GET", limits{node: 10 * s, retryAfter: "Sat, 01 Jan 2000 00:00:13 GMT"}, 200, "", 13 * s}, // synctest begins at midnight
		{"for a node that says nothing", "GET", limits{node: 12 * s}, 200, "", 15 * s},
		{"for a node that says at once", "GET", limits{node: 2 * s, retryAfter: "0"}, 200, "", 2 * s},
		{"for a minute in all", "GET", limits{read: 30 * s, node: time.Hour}, 429, "of the node", 60 * s},
		{"not after the body is sent", "POST", limits{node: s, retryAfter: "1"}, 429, "of the node", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := map[string]string{"GET": "/api/v1/did/did:cid:ann", "POST": "/api/v1/did"}[tt.method]
				w := httptest.NewRecorder()
				tt.limits.relay().ServeHTTP(w, httptest.NewRequest(tt.method, path, strings.NewReader("the body")))
				if took := time.Since(tt.limits.start); w.Code != tt.status || !strings.Contains(w.Body.String(), tt.body) || took != tt.took {
					t.Errorf("%d %q after %v, want %d %q after %v", w.Code, w.Body, took, tt.status, tt.body, tt.took)
				}
			})
		})
	}
}

func TestOnlySomeCallsWaitForABudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		relay := (&limits{read: time.Second}).relay()
		clients := []string{"ann", "ann", "ann", "bob", "bob", "cid"}
		want := []int{200, 200, 429, 200, 200, 429}
		var g sync.WaitGroup
		for i, client := range clients {
			g.Go(func() {
				w := httptest.NewRecorder()
				if relay.ServeHTTP(w, httptest.NewRequest("GET", "/api/v1/ready?"+client, nil)); w.Code != want[i] {
					t.Errorf("call %d, of %s: %d, want %d", i, client, w.Code, want[i])
				}
			})
			synctest.Wait()
		}
		g.Wait()
	})
}
