//go:build slow

package server

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// BenchmarkSharedBudgets compares a call whose budgets are shared through Redis with one whose budgets belong to
// the relay. Each client makes 250 calls of the 300 that it may make. The call for the endpoint needs no
// store otherwise, and that for a challenge is one call to Redis.
func BenchmarkSharedBudgets(b *testing.B) {
	server := redistest.New(b, "--appendonly", "no")
	server.Start(b)
	c := testConfig(b)
	c.Engine, c.RedisURL = "redis", server.URL
	c.ReadGlobal, c.Caps.Challenges = 1_000_000_000, 1_000_000_000
	a, err := New(b.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		b.Fatal(err)
	}
	defer a.Close()
	shared := a.handler
	a.stores.Peers = nil
	own := a.newHandler()
	calls := 0
	for _, path := range []string{"didcomm-endpoint", "challenge"} {
		b.Run(path, func(b *testing.B) {
			measure := func(h http.Handler) time.Duration {
				r := httptest.NewRequest(http.MethodGet, "/api/v1/"+path, nil)
				r.RemoteAddr = fmt.Sprintf("203.%d.%d.1:1", calls/250/256%256, calls/250%256)
				w := httptest.NewRecorder()
				begin := time.Now()
				h.ServeHTTP(w, r)
				took := time.Since(begin)
				if w.Code != http.StatusOK {
					b.Fatal(w.Code, w.Body)
				}
				return took
			}
			var with, without time.Duration
			for b.Loop() {
				with += measure(shared)
				without += measure(own)
				calls++
			}
			b.ReportMetric(float64(with)/float64(without), "shared/own")
			b.ReportMetric(float64(with.Nanoseconds())/float64(b.N), "ns/shared")
		})
	}
}
