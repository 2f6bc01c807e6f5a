package resolve_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// newGatekeeper returns a resolver whose Gatekeeper is h.
func newGatekeeper(t testing.TB, h http.HandlerFunc) *resolve.Gatekeeper {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return gatekeeperAt(t, server.URL)
}

func gatekeeperAt(t testing.TB, base string) *resolve.Gatekeeper {
	t.Helper()
	g, err := resolve.NewGatekeeper(base)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	return g
}

// respond answers every request with status and body.
func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

// found returns a Gatekeeper's response for an existing DID.
func found(id string) string {
	return `{"didDocument":{"id":"` + id + `","verificationMethod":[{"publicKeyJwk":{"kty":"EC","crv":"secp256k1","x":"h0wVx_2iDlOcblulc8E5iEw1EYh5n1RYtLQfeSTyNc0","y":"O2EATIGbu6DezKFptj5scAIRntgfecanVNXxat1rnwE"}}]},` +
		`"didDocumentMetadata":{"versionSequence":"1"},"didDocumentData":{"error":"data"},"didResolutionMetadata":{"retrieved":"2026-01-01T00:00:00Z"}}`
}

func TestGatekeeperResponses(t *testing.T) {
	for _, tt := range []struct {
		name   string
		status int
		body   string
		want   error
	}{
		{"a document", 200, found("did:cid:ann"), nil},
		{"a document under the Gatekeeper's own prefix", 200, found("did:test:ann"), nil},
		{"a document without an id", 200, found(""), nil},
		{"a deactivated DID", 200, `{"didDocument":{"id":"did:cid:ann"},"didDocumentMetadata":{"deactivated":true}}`, did.ErrNoKey},

		{"notFound", 200, `{"didResolutionMetadata":{"error":"notFound"},"didDocument":{},"didDocumentMetadata":{}}`, resolve.ErrNotFound},
		{"invalidDid", 200, `{"didResolutionMetadata":{"error":"invalidDid"},"didDocument":{}}`, resolve.ErrNotFound},
		{"notFound and null", 200, `{"didResolutionMetadata":{"error":"notFound"},"didDocument":null}`, resolve.ErrNotFound},
		{"an error beside a document", 200, `{"didResolutionMetadata":{"error":"notFound"},"didDocument":{"id":"did:cid:ann"}}`, resolve.ErrNotFound},
		{"an empty document", 200, `{"didDocument":{}}`, did.ErrNoKey},
		{"another DID's document", 200, found("did:cid:bob"), resolve.ErrNotFound},
		{"404 with an error", 404, `{"error":"DID not found"}`, resolve.ErrNotFound},
		{"400 with an error", 400, `{"didDocument":null,"didResolutionMetadata":{"error":"invalidDid"}}`, resolve.ErrNotFound},
		{"410", 410, `{"didDocument":null,"didResolutionMetadata":{"error":"deactivated"}}`, resolve.ErrNotFound},

		{"an unreadable document", 200, `{"didDocument":{"id":1}}`, did.ErrNoKey},
		{"a document that is not an object", 200, `{"didDocument":"did:cid:ann"}`, did.ErrNoKey},

		{"404 of an endpoint", 404, `{"message":"Endpoint not found"}`, resolve.ErrUnreachable},
		{"404 with a document", 404, found("did:cid:ann"), resolve.ErrUnreachable},
		{"404 in HTML", 404, `<html>not found</html>`, resolve.ErrUnreachable},
		{"an internal error", 200, `{"didResolutionMetadata":{"error":"internalError"},"didDocument":{}}`, resolve.ErrUnreachable},
		{"500", 500, `{"error":"DID not found"}`, resolve.ErrUnreachable},
		{"503", 503, found("did:cid:ann"), resolve.ErrUnreachable},
		{"the 404 of a relay", 404, `{"error":"no such call"}`, resolve.ErrUnreachable},
		{"401", 401, `{"error":"Unauthorized"}`, resolve.ErrUnreachable},
		{"204", 204, ``, resolve.ErrUnreachable},
		{"an empty body", 200, ``, resolve.ErrUnreachable},
		{"HTML", 200, `<html></html>`, resolve.ErrUnreachable},
		{"a number", 200, `42`, resolve.ErrUnreachable},
		{"null", 200, `null`, resolve.ErrUnreachable},
		{"other JSON", 200, `{"ready":true}`, resolve.ErrUnreachable},
		{"two values", 200, found("did:cid:ann") + found("did:cid:ann"), resolve.ErrUnreachable},
		{"half a document", 200, found("did:cid:ann")[:60], resolve.ErrUnreachable},
		{"too long", 200, strings.Repeat(" ", 1<<20) + found("did:cid:ann"), resolve.ErrUnreachable},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := newGatekeeper(t, respond(tt.status, tt.body)).Resolve(t.Context(), "did:cid:ann")
			if !errors.Is(err, tt.want) {
				t.Errorf("error = %v, want %v", err, tt.want)
			}
			if err != nil && strings.Contains(err.Error(), "ann") {
				t.Errorf("the error contains the DID: %v", err)
			}
		})
	}
}

func TestGatekeeperGetsTheDIDWithoutEscaping(t *testing.T) {
	var requested atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requested.Store(r.Method + " " + r.RequestURI)
		fmt.Fprint(w, found(""))
	}))
	t.Cleanup(server.Close)
	for _, tt := range []struct{ base, want string }{
		{"", "GET /api/v1/did/"},
		{"/", "GET /api/v1/did/"},
		{"/gate", "GET /gate/api/v1/did/"},
	} {
		for _, id := range []did.ID{"did:cid:ann", "did:web:host%3A8443:a", "did:web:host%3a8443", "did:x:%2e%2E%2F%00%25", "did:x::a"} {
			if _, err := gatekeeperAt(t, server.URL+tt.base).Resolve(t.Context(), id); err != nil {
				t.Errorf("%s: %v", id, err)
			}
			if got := requested.Load(); got != tt.want+string(id) {
				t.Errorf("base %q: requested %q, want %q", tt.base, got, tt.want+string(id))
			}
		}
	}
}

func TestGatekeeperMayRedirect(t *testing.T) {
	g := newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/moved") {
			http.Redirect(w, r, "/moved"+r.URL.EscapedPath(), http.StatusTemporaryRedirect)
			return
		}
		fmt.Fprint(w, found("did:web:host%3A8443"))
	})
	if doc, err := g.Resolve(t.Context(), "did:web:host%3A8443"); err != nil || doc.ID != "did:web:host%3A8443" {
		t.Errorf("Resolve = %v, %v", doc, err)
	}
}

func TestGatekeeperRedirectsAreLimited(t *testing.T) {
	var requests atomic.Int32
	g := newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.Redirect(w, r, r.URL.Path, http.StatusFound)
	})
	if _, err := g.Resolve(t.Context(), "did:cid:ann"); !errors.Is(err, resolve.ErrUnreachable) {
		t.Errorf("error = %v, want ErrUnreachable", err)
	}
	if n := requests.Load(); n > 10 {
		t.Errorf("%d requests, want at most 10", n)
	}
}

func TestGatekeeperTimesOut(t *testing.T) {
	g := newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	g.Timeout = 20 * time.Millisecond
	if _, err := g.Resolve(t.Context(), "did:cid:ann"); !errors.Is(err, resolve.ErrUnreachable) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error = %v, want ErrUnreachable because of the timeout", err)
	}
}

func TestGatekeeperThatClosesTheConnectionIsUnreachable(t *testing.T) {
	g := newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "1000")
		fmt.Fprint(w, found("did:cid:ann"))
	})
	if _, err := g.Resolve(t.Context(), "did:cid:ann"); !errors.Is(err, resolve.ErrUnreachable) {
		t.Errorf("error = %v, want ErrUnreachable", err)
	}
}

func TestGatekeeperThatIsNotRunningIsUnreachable(t *testing.T) {
	_, err := gatekeeperAt(t, "http://"+porttest.Closed(t)).Resolve(t.Context(), "did:cid:ann")
	if !errors.Is(err, resolve.ErrUnreachable) || strings.Contains(err.Error(), "ann") {
		t.Errorf("error = %v, want ErrUnreachable without the DID", err)
	}
}

func TestGatekeeperErrorsDoNotContainTheDID(t *testing.T) {
	const id = "did:cid:ann"
	untrusted := httptest.NewTLSServer(respond(200, found(id)))
	t.Cleanup(untrusted.Close)
	plain := httptest.NewServer(respond(200, found(id)))
	t.Cleanup(plain.Close)
	// redirect returns a server that redirects to a URL that ends with the DID.
	redirect := func(to string) *resolve.Gatekeeper {
		return newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", to+strings.TrimPrefix(r.URL.Path, "/api/v1/did/"))
			w.WriteHeader(http.StatusFound)
		})
	}
	// write returns a server that answers with text, which need not be HTTP.
	write := func(text string) *resolve.Gatekeeper {
		return newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) {
			conn, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			fmt.Fprint(conn, text)
		})
	}
	hangs := newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	hangs.Timeout = 20 * time.Millisecond
	for name, g := range map[string]*resolve.Gatekeeper{
		"redirects to an invalid URL":           redirect("http://%zz/"),
		"redirects without a port":              redirect("http://127.0.0.1:"),
		"redirects to another scheme":           redirect("gopher://127.0.0.1/"),
		"redirects without a host":              redirect("http:///"),
		"redirects to itself":                   redirect("/api/v1/did/"),
		"redirects to a closed port":            redirect("http://" + porttest.Closed(t) + "/"),
		"redirects to an untrusted certificate": redirect(untrusted.URL + "/"),
		"redirects to HTTPS on an HTTP port":    redirect(strings.Replace(plain.URL, "http:", "https:", 1) + "/"),
		"is not running":                        gatekeeperAt(t, "http://"+porttest.Closed(t)),
		"hangs":                                 hangs,
		"has an untrusted certificate":          gatekeeperAt(t, untrusted.URL),
		"does not speak TLS":                    gatekeeperAt(t, strings.Replace(plain.URL, "http:", "https:", 1)),
		"has a malformed status line":           write(id + " 200 OK\r\n\r\n"),
		"has a malformed status":                write("HTTP/1.1 " + id + "\r\n\r\n"),
		"has a malformed header":                write("HTTP/1.1 200 OK\r\n" + id + "\r\n\r\n"),
		"has a malformed length":                write("HTTP/1.1 200 OK\r\nContent-Length: " + id + "\r\n\r\n"),
		"has a malformed encoding":              write("HTTP/1.1 200 OK\r\nTransfer-Encoding: " + id + "\r\n\r\n"),
		"has a malformed chunk":                 write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + id + "\r\n"),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := g.Resolve(t.Context(), id)
			if !errors.Is(err, resolve.ErrUnreachable) || !strings.Contains(err.Error(), "the Gatekeeper") {
				t.Fatalf("error = %v, want ErrUnreachable for the Gatekeeper", err)
			}
			checkSecrets(t, err, "did:", "ann", "127.0.0.1", "http:/")
		})
	}
}

func TestGatekeeperConnectionsAreLimited(t *testing.T) {
	const limit = 16
	var current, peak atomic.Int32
	arrived, release := make(chan struct{}, 10*limit), make(chan struct{})
	g := newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) {
		n := current.Add(1)
		defer current.Add(-1)
		for p := peak.Load(); n > p && !peak.CompareAndSwap(p, n); p = peak.Load() {
		}
		arrived <- struct{}{}
		<-release
		fmt.Fprint(w, found(""))
	})
	var requests sync.WaitGroup
	for i := range 10 * limit {
		requests.Go(func() {
			if _, err := g.Resolve(t.Context(), did.ID(fmt.Sprintf("did:cid:%d", i))); err != nil {
				t.Error(err)
			}
		})
	}
	for range limit {
		<-arrived
	}

	// A request that waits for a connection still ends with its context.
	impatient, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := g.Resolve(impatient, "did:cid:ann"); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, resolve.ErrUnreachable) {
		t.Errorf("error = %v, want ErrUnreachable because of the timeout", err)
	}

	close(release)
	requests.Wait()
	if n := peak.Load(); n > limit {
		t.Errorf("%d concurrent requests, want at most %d", n, limit)
	}
}

func TestNewGatekeeperAcceptsOnlyHTTPURLs(t *testing.T) {
	for _, base := range []string{"", "localhost:4224", "ftp://host", "http://", "/path", "http://host?x=1", "http://host#x", "http://ho st"} {
		if _, err := resolve.NewGatekeeper(base); err == nil {
			t.Errorf("NewGatekeeper(%q) succeeded", base)
		}
	}
	for _, base := range []string{"http://localhost:4224", "https://user:secret@host/gate/"} {
		if _, err := resolve.NewGatekeeper(base); err != nil {
			t.Errorf("NewGatekeeper(%q): %v", base, err)
		}
	}
}

func TestAnExitOfTorGetsNoLookupInPlainHTTP(t *testing.T) {
	for to, want := range map[string]string{
		"http://far.invalid":  "it redirects to plain HTTP",
		"https://far.invalid": "is called through Tor or another proxy, which cannot be reached",
	} {
		g := newGatekeeper(t, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, to, http.StatusFound) })
		g.Follow(outgoing.Rule{TorProxy: porttest.Closed(t), OnlyTor: true})
		if _, err := g.Resolve(t.Context(), "did:cid:a"); !errors.Is(err, resolve.ErrUnreachable) || !strings.Contains(err.Error(), want) {
			t.Errorf("after a redirect to %s: %v, want %q", to, err, want)
		}
		if g.Timeout <= outgoing.TorTimeout {
			t.Errorf("a lookup has %v, in which Tor may not even connect", g.Timeout)
		}
	}
}
