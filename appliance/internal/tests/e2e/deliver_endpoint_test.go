//go:build slow

package e2e

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestDeliverReachesBothKindsOfRelay(t *testing.T) {
	t.Parallel()
	ca := newCertificateAuthority(t)
	archon := startRecordingServer(t, ca, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/api/v1/messages") { // any other path gets an empty 200, as from some proxies
			io.WriteString(w, `{"ids":["6f1c2a3e-58a1-4c52-9d0b-6a3f0e0f7b11"]}`)
		}
	})
	standard := startRecordingServer(t, ca, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/didcomm" {
			http.NotFound(w, r)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	})
	careless := startRecordingServer(t, ca, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/didcomm" {
			w.WriteHeader(http.StatusMethodNotAllowed)
		}
		io.WriteString(w, `{"id":"1"}`)
	})
	near := startRelay(t, "SSL_CERT_FILE="+ca.File, atHome)
	ann, packed := newWallet(t), envelope(700, "hello", newWallet(t))
	const below, itself = "/didcomm/api/v1/messages", "/didcomm"
	for _, tt := range []struct {
		name   string
		to     *recordingServer
		status int
		posts  []string
	}{
		{"a relay of the reference", archon, http.StatusOK, []string{below}},
		{"again", archon, http.StatusOK, []string{below}},
		{"a standard agent", standard, http.StatusOK, []string{below, itself}},
		{"again, from memory", standard, http.StatusOK, []string{itself}},
		{"any program that answers with JSON, at a private address", careless, http.StatusBadGateway, []string{below, itself}},
	} {
		a := near.deliver(t, ann, tt.to.Endpoint, packed)
		wantType(t, a, tt.status)
		if got := tt.to.take(); !slices.Equal(got, tt.posts) {
			t.Errorf("%s: posts to %q, want %q", tt.name, got, tt.posts)
		}
		if tt.status != http.StatusOK && !strings.Contains(string(a.Body), hidden) {
			t.Errorf("%s: %s, want a failure that tells nothing of a private address", tt.name, a.Body)
		}
	}
}
