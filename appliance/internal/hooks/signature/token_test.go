package signature

import (
	"testing"
	"time"
)

func TestTheSpellingsOfASender(t *testing.T) {
	for typed, want := range map[string]string{
		"Gitea": "github", "forgejo": "github", "TOKEN": "token", "token:authorization": "token", "token:x-API-key": "token:X-Api-Key",
		"HMAC:linear-signature": "hmac:Linear-Signature", "hmac": "", "hmac:": "", "hmac:a:b": "", "hmac:Holdmail-Test": "", "hmacs": "",
		"tokens": "", "token:": "", "token:a:b": "", "token:cookie": "", "token:Host": "", "token:X-Real-IP": "", "token:Holdmail-Test": "",
	} {
		if s, err := Of(typed); s.Name != want || (err != nil) != (want == "") {
			t.Errorf("Of(%q) = %q, %v; want %q", typed, s.Name, err, want)
		}
	}
}

func TestOnlyTheWholeTokenInItsHeaderPasses(t *testing.T) {
	secrets := []string{"new", "old"}
	for _, tt := range []struct {
		sender, header, value string
		want                  bool
	}{
		{"token", "Authorization", "new", true},
		{"token", "Authorization", "bearer  old", true},
		{"token", "Authorization", "Bearer ", false},
		{"token", "Authorization", "Bearer ne", false},
		{"token", "Authorization", "Basic new", false},
		{"token", "X-Door", "new", false},
		{"token:x-door", "X-Door", "new", true},
		{"token:x-door", "X-Door", "newer", false},
		{"token:x-door", "Authorization", "new", false},
		{"gitlab", "X-Gitlab-Token", "Bearer new", false},
	} {
		s, _ := Of(tt.sender)
		if _, err := s.Check(Arrival{Request: request("", tt.header, tt.value)}, secrets); (err == nil) != tt.want {
			t.Errorf("%+v: got %v", tt, err)
		}
		r, _ := s.Imitate(Event{}, "new", time.Now())
		if _, err := s.Check(Arrival{Request: r}, secrets); err != nil {
			t.Errorf("%s refuses its own test event: %v", tt.sender, err)
		}
	}
}
