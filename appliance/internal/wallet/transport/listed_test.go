package transport

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestOnlyTheListOfTheSendersRelayNamesMailboxAllow(t *testing.T) {
	const (
		notKept  = `{"error":"this relay keeps mail only for the owners on its list, and no recipient of this envelope is one of them"}`
		envelope = `{"recipients":[{"header":{"kid":"did:cid:ben#key-1"}}]}`
	)
	for _, tt := range []struct {
		name, body  string
		isOwn, want bool
	}{
		{"the sender's relay", notKept, true, true},
		{"another's relay", notKept, false, false},
		{"a policy", `{"error":"refused","code":"policy_rejected"}`, true, false},
		{"a proxy", "Forbidden", true, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, tt.body, http.StatusForbidden) }))
			defer relay.Close()
			s := Sender{Private: true}
			if tt.isOwn {
				s.Own = []string{relay.URL}
			}
			text := fmt.Sprint(s.Send(t.Context(), relay.URL+"/didcomm", []byte(envelope)))
			if got := strings.HasSuffix(text, "sudo holdmail mailbox allow did:cid:ben"); got != tt.want || !strings.Contains(text, "403") {
				t.Errorf("error = %s; want a 403 that names mailbox allow: %t", text, tt.want)
			}
		})
	}
}
