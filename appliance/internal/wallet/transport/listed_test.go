package transport

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestASenderIsToldToAskTheRecipientAndNotToListItsKey(t *testing.T) {
	const envelope = `{"recipients":[{"header":{"kid":"did:cid:ben#key-1"}}]}`
	for body, want := range map[string]bool{
		`{"error":"this relay keeps mail only for the owners on its list, and no recipient of this envelope is one of them"}`: true,
		`{"error":"refused","code":"policy_rejected"}`: false,
		"Forbidden": false,
	} {
		relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, http.StatusForbidden) }))
		defer relay.Close()
		text := fmt.Sprint(Sender{Private: true, Own: []string{relay.URL}}.Send(t.Context(), relay.URL+"/didcomm", []byte(envelope)))
		if strings.HasSuffix(text, UnlistedAdvice) != want || !strings.Contains(text, "403") || strings.Contains(text, "mailbox allow") {
			t.Errorf("error = %s; want a 403 without a command, and the advice: %t", text, want)
		}
	}
}
