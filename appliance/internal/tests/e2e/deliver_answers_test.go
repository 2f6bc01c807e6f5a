//go:build slow

package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// replyWith returns a handler that gives one answer.
func replyWith(status int, mediaType, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", mediaType)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func TestDeliverFindsWhereAnEndpointTakesEnvelopes(t *testing.T) {
	t.Parallel()
	closed := proxytest.To(startRelay(t, "HOLDMAIL_MAILBOXES="+newWallet(t).DID).URL).ServeHTTP
	missing, accepted := replyWith(404, "text/html", "<html>"), replyWith(202, "", "")
	const both, below, itself = "below itself", "below", "itself"
	for _, tt := range []struct {
		name               string
		below, itself      http.HandlerFunc
		status             int
		first, second, why string // the posts of two deliveries, and a part of the error
	}{
		{"Veramo", missing, replyWith(200, "application/json", `{"id":"1"}`), 200, both, itself, ""},
		{"an agent behind a login", replyWith(401, "application/json", `{"error":"unauthorized"}`), accepted, 200, both, itself, ""},
		{"an empty 200 is not remembered", missing, replyWith(200, "", ""), 200, both, both, ""},
		{"an empty 200 beside a firewall", replyWith(403, "", ""), replyWith(200, "", ""), 502, both, both, "failed: 403"},
		{"a page", missing, replyWith(200, "text/html", "<html>"), 502, both, both, "not a relay's"},
		{"a failure", replyWith(500, "", ""), accepted, 502, below, below, "failed: 500"},
		{"a relay's own refusal", closed, accepted, 502, below, below, "failed: 403"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			far := &recordingServer{}
			server := httptest.NewServer(far.record(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/didcomm" {
					tt.itself(w, r)
				} else {
					tt.below(w, r)
				}
			}))
			defer server.Close()
			proxy, _ := startSOCKS(t, server.Listener.Addr().String())
			near, ann := startRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+proxy), newWallet(t)
			for _, posts := range []string{tt.first, tt.second} {
				a := near.deliver(t, ann, "http://"+unservedOnionName+"/didcomm", envelope(700, "hello", ann))
				want := strings.Fields(strings.NewReplacer(below, "/didcomm/api/v1/messages", itself, "/didcomm").Replace(posts))
				if got := far.take(); a.Status != tt.status || !strings.Contains(string(a.Body), tt.why) || !slices.Equal(got, want) {
					t.Errorf("%d %s after posts to %q, want %d %q after %q", a.Status, a.Body, got, tt.status, tt.why, want)
				}
			}
		})
	}
}
