package didcomm

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/api/invitation"
)

func TestTheEndpointExplainsItselfToABrowser(t *testing.T) {
	const browser = "text/html,application/xhtml+xml,*/*;q=0.8"
	fixed := httptest.NewRecorder()
	if err := invitation.ServeFixed(fixed, httptest.NewRequest(http.MethodGet, "/", nil)); err != nil {
		t.Fatal(err)
	}
	invitationPage := fixed.Body.String()
	for _, tt := range []struct{ name, query, accept, want, mediaType string }{
		{"an invitation", "_oob=e30", browser, invitationPage, "text/html"},
		{"after a tracker's parameter", "ref=chat&_oob=e30", browser, invitationPage, "text/html"},
		{"a hostile one", "_oob=%zz<script>", browser, invitationPage, "text/html"},
		{"the relay's own link", "", browser, description + usage, "text/plain"},
		{"a program with an invitation", "_oob=e30", "*/*", description, "text/plain"},
		{"a program that wants JSON, without an invitation", "", "application/json", description, "text/plain"},
		{"a program", "", "", description, "text/plain"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/didcomm?"+tt.query, nil)
		r.Header.Set("Accept", tt.accept)
		err := new(API).describe(w, r)
		if mediaType := w.Header().Get("Content-Type"); err != nil || w.Body.String() != tt.want || !strings.HasPrefix(mediaType, tt.mediaType) {
			t.Errorf("%s: got %s %.60q, %v; want %s %.60q", tt.name, mediaType, w.Body, err, tt.mediaType, tt.want)
		}
	}
}
