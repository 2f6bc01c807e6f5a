//go:build slow

package appliance

import (
	"io"
	"net/http"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func TestARelayWaitsForItsRedisServer(t *testing.T) {
	c, server := testConfig(t), redistest.New(t)
	setup := newKey(t).Setup()
	c.Engine, c.RedisURL, c.Webhook.Setups = "redis", server.URL, []seal.Setup{setup}
	url, stop := start(t, c)
	defer stop()
	wantStatus := func(path string, want int) {
		t.Helper()
		res, err := http.Get(url + path)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if body, err := io.ReadAll(res.Body); res.StatusCode != want || err != nil {
			t.Errorf("%s = %s %s, %v; want %d", path, res.Status, body, err, want)
		}
	}
	wantStatus("/hooks/unknown", http.StatusServiceUnavailable) // a sender could give up after a 404
	for range 2 {
		wantStatus("/health", http.StatusServiceUnavailable)
		wantStatus("/api/v1/challenge", http.StatusServiceUnavailable)
		server.Start(t)
		wantStatus("/health", http.StatusOK)
		wantStatus("/api/v1/challenge", http.StatusOK)
		wantStatus("/hooks/unknown", http.StatusNotFound)
		server.Kill(t)
	}
}
