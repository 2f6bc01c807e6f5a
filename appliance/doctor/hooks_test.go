package doctor_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestAddressTestsTheWayToHooks(t *testing.T) {
	checked := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"check":%q,"self":true}`, r.FormValue("check"))
	})
	for _, tt := range []struct {
		name, want, text string
		hooks            http.Handler
	}{
		{"the relay", "ok", "webhooks reach", answers(200, `{"check":"hooks","self":true}`)},
		{"a relay with the same setup code", "WRONG", "another relay answers", answers(200, `{"check":"hooks","self":false}`)},
		{"a relay that does not know the check", "WRONG", "does not know the path", api.CORS(answers(404, `{"error":"no such call"}`))},
		{"a busy proxy", "hint", "busy", answers(429, "")},
		{"a redirect", "WRONG", "redirects to https://sso.example/login", answers(302, "", "Location", "https://sso.example/login")},
		{"a password", "WRONG", "asks for a password", answers(401, "")},
		{"a rule against posts", "WRONG", "denies access", answers(403, "")},
		{"a login page", "WRONG", "does not come from a relay", answers(200, "<html>")},
		{"only mail is passed on", "WRONG", "does not know the path", answers(404, "<html>")},
	} {
		t.Run(tt.name, func(t *testing.T) {
			proxy := http.NewServeMux()
			proxy.Handle("/prefix/didcomm/health", checked)
			proxy.Handle("/prefix/hooks/{id}", tt.hooks)
			s := at(serve(t, proxy)+"/prefix/didcomm", serve(t, checked)+"/didcomm")
			s.Instance = "mine-signed"
			if got := verdicts(doctor.Address(t.Context(), s)); got != "ok ok" {
				t.Errorf("a relay without webhooks: %s", got)
			}
			s.Webhooks = &status.Webhooks{}
			got := doctor.Address(t.Context(), s)
			if verdicts(got) != "ok "+tt.want+" ok" || !strings.Contains(got[1].Text, tt.text) {
				t.Fatalf("got %+v, want %s with %q", got, tt.want, tt.text)
			}
			s.Dismissed = doctor.Dismiss(got)
			if got := verdicts(doctor.Address(t.Context(), s)); strings.Contains(got, "WRONG") {
				t.Errorf("after it is dismissed: %s", got)
			}
		})
	}
}

func TestHooksThatAreNotTestedAreNoProblemAndStayDismissed(t *testing.T) {
	for _, tt := range []struct {
		want   string
		server http.Handler
	}{
		{"WRONG hint", answers(401, "")},
		{"WRONG hint", relayNamed("theirs")},
		{"hint hint", answers(429, "")},
		{"ok hint", relayNamed("mine")}, // an older relay
	} {
		s := at(serve(t, tt.server))
		s.Webhooks = &status.Webhooks{}
		got := doctor.Address(t.Context(), s)
		dismissed := doctor.Dismissed{kinds.AddressUnreachable.KeyAbout(s.Endpoint + "/hooks/"): {}}
		if verdicts(got) != tt.want || len(dismissed.Standing(got)) != 1 {
			t.Errorf("got %+v, want %s, and the key of the hooks", got, tt.want)
		}
	}
}
