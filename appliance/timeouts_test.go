package appliance

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/ingress"
	"github.com/holdmail/holdmail/appliance/internal/pipetest"
)

// onFakeTime runs a test with the HTTP server of a relay that never finishes a request for /endless.
func onFakeTime(t *testing.T, test func(t *testing.T, clients *pipetest.Listener, stop func())) {
	a, err := New(t.Context(), memoryConfig(t), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	a.handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/endless" {
			<-r.Context().Done()
		}
	})
	synctest.Test(t, func(t *testing.T) {
		requests, cancel := context.WithCancel(t.Context())
		defer cancel()
		server, clients := a.server(requests), pipetest.Listen()
		defer server.Close()
		go server.Serve(ingress.Listener{Listener: clients})
		test(t, clients, func() { a.shutdown(server, cancel) })
	})
}

func TestASilentClientLosesItsConnection(t *testing.T) {
	onFakeTime(t, func(t *testing.T, clients *pipetest.Listener, _ func()) {
		for sent, want := range map[string]time.Duration{
			"GET / HTTP/1.1\r\nHost: rel":           30 * time.Second,
			"GET / HTTP/1.1\r\nHost: relay\r\n\r\n": 3 * time.Minute,
		} {
			if got := pipetest.OpenFor(clients.Send(t, sent)); got != want {
				t.Errorf("after %q the connection stays open for %v, want %v", sent, got, want)
			}
		}
	})
}

// Of the ten seconds that docs/promises.md allows, one is for closing the store.
func TestAStopWaitsEightToNineSecondsForARequest(t *testing.T) {
	onFakeTime(t, func(t *testing.T, clients *pipetest.Listener, stop func()) {
		conn := clients.Send(t, "GET /endless HTTP/1.1\r\nHost: relay\r\n\r\n")
		start := time.Now()
		stop()
		pipetest.OpenFor(conn)
		if took := time.Since(start); took < 8*time.Second || took > 9*time.Second {
			t.Errorf("the stop took %v, want 8s to 9s", took)
		}
	})
}
