//go:build slow

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// scanTargets starts what an attacker may look for in the network of a relay, and returns the
// endpoints by name.
func scanTargets(t testing.TB, ca *certificateAuthority) map[string]string {
	t.Helper()
	serve := func(p pair, status int) string {
		return "https://" + serveTLS(t, listenLocally(t), p, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "7")
			w.Header().Set("Location", "https://"+porttest.Closed(t))
			w.WriteHeader(status)
		})
	}
	mute, plain := listenLocally(t), listenLocally(t)
	server := &http.Server{Handler: http.NotFoundHandler()}
	go server.Serve(plain)
	valid := ca.issue(t, "localhost")
	return map[string]string{
		"closed port":         "https://" + porttest.Closed(t),
		"mute":                "https://" + mute.Addr().String(),
		"plain HTTP":          "https://" + plain.Addr().String(),
		"unknown certificate": serve(newCertificateAuthority(t).issue(t), 200),
		"empty 200":           serve(valid, 200),
		"redirect":            serve(valid, 307),
		"404":                 serve(valid, 404),
		"503":                 serve(valid, 503),
		"mute after TLS":      "https://" + serveTLS(t, listenLocally(t), valid, neverAnswer),
		"known name":          "https://localhost:" + porttest.ClosedPort(t),
		"unknown name":        "https://nobody.invalid",
		"unlisted address":    "https://[::1]:" + porttest.ClosedPort(t),
		"the relay itself":    "https://0.0.0.0:4236",
	}
}

// neverAnswer takes a request and says nothing.
func neverAnswer(_ http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

// An attacker must not learn from deliver what is in the owner's network, whether or not the
// owner allows deliveries there.
func TestDeliverDoesNotRevealThePrivateNetwork(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"off", "127.0.0.0/8"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			ca := newCertificateAuthority(t)
			near := startRelay(t, "SSL_CERT_FILE="+ca.File, "HOLDMAIL_DELIVER_PRIVATE="+setting)
			w := newWallet(t)
			packed := envelope(700, "x", w)
			var (
				g     sync.WaitGroup
				mu    sync.Mutex // guards the rest
				says  = map[string][]string{}
				times []time.Duration
			)
			for name, endpoint := range scanTargets(t, ca) {
				body := delivery(t, near, w, endpoint, string(packed)).json(t)
				g.Go(func() {
					start := time.Now()
					a, err := near.call(http.MethodPost, "/api/v1/deliver", "application/json", body)
					took := time.Since(start)
					mu.Lock()
					defer mu.Unlock()
					said := fmt.Sprintf("%d %s, Retry-After %q, refused with %q (%v)", a.Status, a.Body, a.Header.Get("Retry-After"), a.Header.Get("Holdmail-Refused-With"), err)
					says[said] = append(says[said], name)
					times = append(times, took)
					t.Logf("%-20s %v after %v", name, said, took.Round(time.Microsecond))
				})
			}
			g.Wait()
			spread := slices.Max(times) - slices.Min(times)
			t.Logf("the times differ by %v", spread)
			if len(says) != 1 {
				t.Errorf("the answers differ: %q", says)
			}
			// The tests of package safehttp show with a simulated clock that none comes later.
			if first := slices.Min(times); first < 11*time.Second {
				t.Errorf("an answer came after %v, want 11s for all", first)
			}
		})
	}
}
