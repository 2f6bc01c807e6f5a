//go:build slow

package e2e

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// countedGatekeeper is a gatekeeper that counts its requests, and can be down.
type countedGatekeeper struct {
	*gatekeeper
	requests atomic.Int32
	down     atomic.Bool
}

// startCountedGatekeeper returns a Gatekeeper and a relay that uses it.
func startCountedGatekeeper(t testing.TB, env ...string) (*countedGatekeeper, *relay) {
	t.Helper()
	g := &countedGatekeeper{gatekeeper: startGatekeeper(t)}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.requests.Add(1)
		if g.down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		g.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	return g, startRelay(t, append(env, "ARCHON_GATEKEEPER_URL="+front.URL)...)
}

// rotatingWallet returns two wallets with the same did:cid and different keys, of which
// the first is published.
func (g *countedGatekeeper) rotatingWallet(t testing.TB, name string) (old, new wallet) {
	t.Helper()
	old, new = newWallet(t), newWallet(t)
	old.DID, new.DID = "did:cid:"+name, "did:cid:"+name
	g.publish(old.DID, old.document())
	return old, new
}

func TestAReplacedKeyTakesEffectAtOnce(t *testing.T) {
	t.Parallel()
	g, r := startCountedGatekeeper(t)
	old, new := g.rotatingWallet(t, "ann")
	if _, err := r.deposit(envelope(600, "x", old)); err != nil {
		t.Fatal(err)
	}
	wantType(t, r.present(t, "fetch", prove(t, r, old)), http.StatusOK)
	g.publish(new.DID, new.document())
	wantType(t, r.present(t, "fetch", prove(t, r, new)), http.StatusOK)
	wantRefusal(t, r.present(t, "fetch", prove(t, r, old)), http.StatusUnauthorized)
	wantRefusal(t, r.present(t, "remove", prove(t, r, old)), http.StatusUnauthorized)
	wantType(t, r.present(t, "fetch", prove(t, r, new)), http.StatusOK)
}

func TestANewDIDCanFetchAtOnce(t *testing.T) {
	t.Parallel()
	g, r := startCountedGatekeeper(t)
	w := newWallet(t)
	w.DID = "did:cid:new"
	wantRefusal(t, r.present(t, "fetch", prove(t, r, w)), http.StatusUnauthorized)
	g.publish(w.DID, w.document())
	wantType(t, r.present(t, "fetch", prove(t, r, w)), http.StatusOK)
}

// The owner has replaced the key, but does not use the relay in the meantime.
func TestAStolenKeyWorksForFiveSecondsAtMost(t *testing.T) {
	t.Parallel()
	g, r := startCountedGatekeeper(t)
	stolen, new := g.rotatingWallet(t, "ann")
	wantType(t, r.present(t, "fetch", prove(t, r, stolen)), http.StatusOK)
	waiting := make(chan answer, 1)
	p := prove(t, r, stolen)
	p["wait"] = 60
	go func() { waiting <- r.present(t, "fetch", p) }()
	g.publish(new.DID, new.document())
	time.Sleep(5 * time.Second) // on a busy machine the next call is later, and must fail all the more
	wantRefusal(t, r.present(t, "fetch", prove(t, r, stolen)), http.StatusUnauthorized)
	if _, err := r.deposit(envelope(600, "secret", new)); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, <-waiting, http.StatusUnauthorized)
}

func TestForgedSignaturesCauseFewLookups(t *testing.T) {
	t.Parallel()
	g, r := startCountedGatekeeper(t)
	owner, thief := g.rotatingWallet(t, "ann")
	wantType(t, r.present(t, "fetch", prove(t, r, owner)), http.StatusOK)
	start := time.Now()
	var clients sync.WaitGroup
	for range 20 {
		clients.Go(func() {
			for range 3 {
				if _, err := r.fetch(thief); err == nil || !strings.Contains(err.Error(), "signature verification failed") {
					t.Errorf("a forged signature: %v", err)
				}
				if _, err := r.fetch(owner); err != nil {
					t.Errorf("the owner: %v", err)
				}
			}
		})
	}
	clients.Wait()
	if n, max := g.requests.Load(), int32(time.Since(start)/time.Second)+2; n > max {
		t.Errorf("60 forged signatures in %v caused %d lookups, want at most %d", time.Since(start), n, max)
	}
}

func TestAKeyThatCannotBeLookedUpAgainIsNotRefused(t *testing.T) {
	t.Parallel()
	g, r := startCountedGatekeeper(t)
	old, new := g.rotatingWallet(t, "ann")
	wantType(t, r.present(t, "fetch", prove(t, r, old)), http.StatusOK)
	g.publish(new.DID, new.document())
	g.down.Store(true)
	a := r.present(t, "fetch", prove(t, r, new))
	wantRefusal(t, a, http.StatusServiceUnavailable)
	if a.Header.Get("Retry-After") == "" {
		t.Error("503 without Retry-After")
	}
	g.down.Store(false)
	wantType(t, r.present(t, "fetch", prove(t, r, new)), http.StatusOK)
}
