package signature

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

func TestTokensAreChecked(t *testing.T) {
	const (
		hook     = "https://relay.example/hooks/a"
		activity = `{"serviceUrl":"https://smba.example/","channelId":"msteams"}`
		ofTeams  = `{"iss":"https://api.botframework.com","aud":"app","serviceurl":"https://smba.example/","nbf":700,"exp":4600}`
		forURL   = `{"iss":"https://accounts.google.com","aud":"` + hook + `","email":"` + googleChat + `","email_verified":true,"iat":1000,"exp":4600}`
		forApp   = `{"iss":"` + googleChat + `","aud":"123","iat":1000,"exp":4600}`
	)
	with := func(claims, old, new string) string { return strings.Replace(claims, old, new, 1) }
	ofAddOn := with(forURL, googleChat, "service-123@gcp-sa-gsuiteaddons.iam.gserviceaccount.com")
	for _, tt := range []struct {
		sender, audience, claims, body string
		at                             int64  // the arrival; 0 means 1000
		set, want                      string // set has the key
	}{
		{"teams", "APP", ofTeams, activity, 4800, teamsKeySet, ""},
		{"teams", "app", with(ofTeams, "serviceurl", "serviceUrl"), activity, 0, teamsKeySet, ""},
		{"teams", "app", ofTeams, activity, 0, googleKeySet, "no such key"},
		{"teams", "app", ofTeams, activity, 5000, teamsKeySet, "had expired"},
		{"teams", "app", ofTeams, activity, 300, teamsKeySet, "not valid yet"},
		{"teams", "app", with(ofTeams, "exp", "other"), activity, 0, teamsKeySet, "never expires"},
		{"teams", "app", with(ofTeams, `"app"`, `["other","app"]`), activity, 0, teamsKeySet, ""},
		{"teams", "app", with(ofTeams, "}", `,"aud":"other"}`), activity, 0, teamsKeySet, "Bearer and a JWT"},
		{"teams", "other", ofTeams, activity, 0, teamsKeySet, "another App ID"},
		{"teams", "app", with(ofTeams, "api.", ""), activity, 0, teamsKeySet, "another issuer"},
		{"teams", "app", ofTeams, with(activity, "smba", "evil"), 0, teamsKeySet, "serviceUrl"},
		{"teams", "app", ofTeams, with(activity, "}", `,"ServiceURL":"https://evil.example/"}`), 0, teamsKeySet, "serviceUrl"},
		{"teams", "app", with(ofTeams, "serviceurl", "other"), `{"channelId":"msteams"}`, 0, teamsKeySet, "serviceUrl"},
		{"teams", "app", ofTeams, with(activity, "msteams", "skype"), 0, teamsKeySet, "may not sign for the channel"},

		{"googlechat", ownURL, forURL, "{}", 4650, googleKeySet, ""},
		{"googlechat", ownURL, with(forURL, "https://accounts", "accounts"), "{}", 0, googleKeySet, ""},
		{"googlechat", "https://other.example/", with(forURL, hook, "https://other.example/"), "{}", 0, googleKeySet, ""},
		{"googlechat", "123", forApp, "{}", 0, googleChatKeySet, ""},
		{"googlechat", "123", ofAddOn, "{}", 0, googleKeySet, ""},
		{"googlechat", ownURL, forURL, "{}", 4700, googleKeySet, "had expired"},
		{"googlechat", ownURL, with(forURL, hook, hook+"/"), "{}", 0, googleKeySet, "another URL"},
		{"googlechat", ownURL, with(forURL, googleChat, "eve@gmail.example"), "{}", 0, googleKeySet, "not from Google Chat"},
		{"googlechat", ownURL, with(forURL, "true", "false"), "{}", 0, googleKeySet, "not from Google Chat"},
		{"googlechat", "124", ofAddOn, "{}", 0, googleKeySet, "not from Google Chat"},
		{"googlechat", "123", forURL, "{}", 0, googleKeySet, "Authentication Audience"},
		{"googlechat", "124", forApp, "{}", 0, googleChatKeySet, "project number that the hook does not have"},
		{"googlechat", ownURL, with(forApp, "123", ownURL), "{}", 0, googleChatKeySet, "project number that the hook does not have"},
		{"googlechat", "123", forApp, "{}", 0, googleKeySet, "no such key"},
	} {
		s, _ := Of(tt.sender)
		token := "head." + base64.RawURLEncoding.EncodeToString([]byte(tt.claims)) + ".signature"
		a := Arrival{Received: time.Unix(cmp.Or(tt.at, 1000), 0), URLs: []string{hook}}
		a.Request = webhook.Request{Headers: [][2]string{{"Authorization", "Bearer " + token}}, Body: []byte(tt.body)}
		a.VerifyToken = func(set, got string) ([]string, error) {
			if set != tt.set || got != token {
				return nil, errors.New("no such key")
			}
			return map[string][]string{teamsKeySet: {"webchat", "msteams"}}[set], nil
		}
		_, err := s.Check(a, []string{tt.audience})
		wantVerdict(t, fmt.Sprint(tt), err, tt.want)
	}
}
