package resolve_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// webHost is an HTTPS server on loopback, with a resolver that may connect to it.
type webHost struct {
	*resolve.Web
	id did.ID // the did:web of the host
}

func newWebHost(t testing.TB, h http.HandlerFunc, change ...func(*safehttp.Rules)) webHost {
	t.Helper()
	server := httptest.NewTLSServer(h)
	t.Cleanup(server.Close)
	trusted := x509.NewCertPool()
	trusted.AddCert(server.Certificate())
	port := server.Listener.Addr().(*net.TCPAddr).Port
	rules := safehttp.Rules{
		Ports: []uint16{uint16(port)}, Private: true,
		TLS: &tls.Config{RootCAs: trusted, ServerName: "example.com"}, // the certificate's name
	}
	for _, f := range change {
		f(&rules)
	}
	return webHost{resolve.NewWeb(rules), did.ID(fmt.Sprintf("did:web:localhost%%3A%d", port))}
}

// webDocument returns a document with an Ed25519 key.
func webDocument(id did.ID) string {
	return `{"id":"` + string(id) + `","verificationMethod":[{"id":"#1","publicKeyMultibase":"z6MkrCD1csqtgdj8sjrsu8jxcbeyP6m7LiK87NzhfWqio5yr"}],"authentication":["#1"]}`
}

func TestWebRequestsThePathInTheDID(t *testing.T) {
	var requested atomic.Value
	host := newWebHost(t, func(w http.ResponseWriter, r *http.Request) {
		requested.Store(r.Method + " " + r.RequestURI)
		id := did.ID("did:web:" + strings.Replace(r.Host, ":", "%3A", 1))
		if path := strings.TrimSuffix(r.RequestURI, "/did.json"); path != "/.well-known" {
			id += did.ID(strings.ReplaceAll(path, "/", ":"))
		}
		fmt.Fprint(w, webDocument(id))
	})
	for path, want := range map[did.ID]string{
		"":               "GET /.well-known/did.json",
		":user:Ann":      "GET /user/Ann/did.json",
		":b%C3%BCro%3Fx": "GET /b%C3%BCro%3Fx/did.json",
	} {
		doc, err := host.Resolve(t.Context(), host.id+path)
		if err != nil || doc.ID != string(host.id+path) || doc.SigningKey.Curve != did.Ed25519 {
			t.Errorf("%s: %v, %v", path, doc, err)
		}
		if got := requested.Load(); got != want {
			t.Errorf("%s: requested %q, want %q", path, got, want)
		}
	}
}

func TestWebResponses(t *testing.T) {
	for _, tt := range []struct {
		name   string
		status int
		body   func(id did.ID) string
		want   error
	}{
		{"a document", 200, webDocument, nil},
		{"another DID's document", 200, func(id did.ID) string { return webDocument(id + ":bob") }, resolve.ErrNotFound},
		{"a document without an id", 200, func(did.ID) string { return webDocument("") }, resolve.ErrNotFound},
		{"a document without authentication", 200, func(id did.ID) string { return `{"id":"` + string(id) + `"}` }, did.ErrNoKey},
		{"HTML", 200, func(did.ID) string { return "<html>" }, resolve.ErrNotFound},
		{"an empty body", 200, func(did.ID) string { return "" }, resolve.ErrNotFound},
		{"a document of the maximum size", 200, func(id did.ID) string { return webDocument(id) + strings.Repeat(" ", 64<<10-len(webDocument(id))) }, nil},
		{"a document above it", 200, func(id did.ID) string { return webDocument(id) + strings.Repeat(" ", 64<<10) }, resolve.ErrNotFound},
		{"404", 404, webDocument, resolve.ErrNotFound},
		{"410", 410, webDocument, resolve.ErrNotFound},
		{"500", 500, webDocument, resolve.ErrUnreachable},
		{"403", 403, webDocument, resolve.ErrUnreachable},
		{"204", 204, func(did.ID) string { return "" }, resolve.ErrUnreachable},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var host webHost
			host = newWebHost(t, func(w http.ResponseWriter, r *http.Request) {
				w.WriteHeader(tt.status)
				fmt.Fprint(w, tt.body(host.id))
			})
			_, err := host.Resolve(t.Context(), host.id)
			if !errors.Is(err, tt.want) {
				t.Errorf("error = %v, want %v", err, tt.want)
			}
			checkSecrets(t, err, "localhost", "127.0.0.1", "did.json")
		})
	}
}

func TestWebHostsWithoutADocument(t *testing.T) {
	closed := netip.MustParseAddrPort(porttest.Closed(t)).Port()
	hangUp := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	redirect := func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "https://127.0.0.1/", http.StatusFound)
	}
	for _, tt := range []struct {
		name   string
		answer http.HandlerFunc
		change func(*safehttp.Rules)
		id     did.ID // "" means the DID of the host
		want   error
	}{
		{"hangs up", hangUp, func(*safehttp.Rules) {}, "", resolve.ErrUnreachable},
		{"has an untrusted certificate", hangUp, func(r *safehttp.Rules) { r.TLS.RootCAs = x509.NewCertPool() }, "", resolve.ErrUnreachable},
		{"is down", hangUp, func(r *safehttp.Rules) { r.Ports = []uint16{closed} }, did.ID(fmt.Sprint("did:web:localhost%3A", closed)), resolve.ErrUnreachable},
		{"redirects", redirect, func(*safehttp.Rules) {}, "", resolve.ErrNotFound},
		{"has a private address", hangUp, func(r *safehttp.Rules) { r.Private = false }, "", resolve.ErrNotFound},
		{"is on another port", hangUp, func(r *safehttp.Rules) { r.Ports = []uint16{443} }, "", resolve.ErrNotFound},
		{"is named by an address", hangUp, func(*safehttp.Rules) {}, "did:web:127.0.0.1", resolve.ErrNotFound},
		{"is not in a did:web", hangUp, func(*safehttp.Rules) {}, "did:key:z1", resolve.ErrNotFound},
	} {
		t.Run(tt.name, func(t *testing.T) {
			host := newWebHost(t, tt.answer, tt.change)
			if tt.id == "" {
				tt.id = host.id
			}
			_, err := host.Resolve(t.Context(), tt.id)
			if !errors.Is(err, tt.want) {
				t.Errorf("error = %v, want %v", err, tt.want)
			}
			if tt.want == resolve.ErrUnreachable && !strings.Contains(err.Error(), "did:web") {
				t.Errorf("the error does not name the resolver: %v", err)
			}
			checkSecrets(t, err, "localhost", "127.0.0.1")
		})
	}
}

func TestWebRequestEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	host := newWebHost(t, func(w http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	})
	if _, err := host.Resolve(ctx, host.id); !errors.Is(err, resolve.ErrUnreachable) || !errors.Is(err, context.Canceled) {
		t.Errorf("error = %v, want ErrUnreachable because of the context", err)
	}
}

func TestWebMakesTwoRequestsToAHostAtTheSameTime(t *testing.T) {
	const total, limit = 12, 2
	var current, peak atomic.Int32
	arrived, release := make(chan struct{}, total), make(chan struct{})
	host := newWebHost(t, func(w http.ResponseWriter, r *http.Request) {
		n := current.Add(1)
		defer current.Add(-1)
		for p := peak.Load(); n > p && !peak.CompareAndSwap(p, n); p = peak.Load() {
		}
		arrived <- struct{}{}
		<-release
		w.WriteHeader(http.StatusNotFound)
	})
	var requests sync.WaitGroup
	for i := range total {
		requests.Go(func() {
			if _, err := host.Resolve(t.Context(), host.id+did.ID(fmt.Sprintf(":%d", i))); !errors.Is(err, resolve.ErrNotFound) {
				t.Error(err)
			}
		})
	}
	for range limit {
		<-arrived
	}
	close(release)
	requests.Wait()
	if n := peak.Load(); n > limit {
		t.Errorf("%d concurrent requests, want at most %d", n, limit)
	}
}
