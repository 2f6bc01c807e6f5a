//go:build slow

package e2e

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

var sharedPort = sync.OnceValues(porttest.Reserve)

// sharedName returns the public URL of relays that share a Redis server. Nothing listens there.
func sharedName(t testing.TB) string {
	t.Helper()
	port, err := sharedPort()
	if err != nil {
		t.Fatal(err)
	}
	return "https://localhost:" + port
}

// startSharing returns so many relays that have one name and keep their mail on one Redis server.
func startSharing(t *testing.T, count int, env ...string) (relays []*relay) {
	t.Helper()
	server := redistest.New(t)
	server.Start(t)
	return startSharingOn(t, server, count, env...)
}

// startSharingOn does what startSharing does with a server that runs.
func startSharingOn(t *testing.T, server *redistest.Server, count int, env ...string) (relays []*relay) {
	t.Helper()
	env = append(slices.Clone(env), "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL="+server.URL, "HOLDMAIL_PUBLIC_URL="+sharedName(t))
	for range count {
		relays = append(relays, startRelay(t, env...))
	}
	return relays
}

// countedRelay is a relay behind a proxy that records the envelopes in all requests.
type countedRelay struct {
	*relay
	port string // of the proxy, for did

	mu       sync.Mutex // guards received
	received []string
}

// startCounted starts a relay that takes a moment for each envelope.
func startCounted(t *testing.T, ca *certificateAuthority) *countedRelay {
	t.Helper()
	l := listenLocally(t)
	_, port, _ := strings.Cut(l.Addr().String(), ":")
	c := &countedRelay{port: port, relay: startRelay(t, "HOLDMAIL_PUBLIC_URL=https://localhost:"+port)}
	proxy := proxytest.To(c.URL)
	proxy.ErrorLog = log.New(io.Discard, "", 0) // senders are killed
	serveTLS(t, l, ca.issue(t, "localhost"), func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			body, err := io.ReadAll(r.Body)
			if err != nil {
				return // the sender was killed
			}
			c.mu.Lock()
			c.received = append(c.received, string(body))
			c.mu.Unlock()
			time.Sleep(10 * time.Millisecond)
			r.Body = io.NopCloser(strings.NewReader(string(body)))
		}
		proxy.ServeHTTP(w, r)
	})
	return c
}

// requests returns the envelopes in the order of their requests.
func (c *countedRelay) requests() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.received)
}

// awaitRequests waits until so many requests have come.
func (c *countedRelay) awaitRequests(t *testing.T, count int) {
	t.Helper()
	countDown(t, 2*time.Minute, func() (int, string) {
		n := len(c.requests())
		return count - n, fmt.Sprintf("%d of %d copies have arrived", n, count)
	})
}

func (c *countedRelay) did() string { return "did:web:localhost%3A" + c.port + ":didcomm" }
