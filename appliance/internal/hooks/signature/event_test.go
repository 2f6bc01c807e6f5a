package signature

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

func request(body string, headers ...string) webhook.Request {
	r := webhook.Request{Method: "POST", URL: "https://relay.example/hooks/a", Body: []byte(body)}
	for pair := range slices.Chunk(headers, 2) {
		r.Headers = append(r.Headers, [2]string(pair))
	}
	return r
}

func TestTypesAreWhereTheSendersHaveThem(t *testing.T) {
	for _, tt := range []struct {
		sender, want string
		request      webhook.Request
	}{
		{"stripe", "invoice.paid", request(`{"data":{"type":"card"},"type":"invoice.paid"}`)},
		{"slack", "app_mention", request(`{"type":"event_callback","event":{"type":"app_mention"}}`)},
		{"slack", "block_actions", request(`payload=%7B%22type%22%3A%22block_actions%22%7D`)},
		{"slack", "", request(`command=%2Fdoor&text=open`)},
		{"standard", "contact.created", request(`{"type":"contact.created"}`)},
		{"svix", "user.created", request(`{"event_type":"user.created"}`)},
		{"twilio", "", request(`{"type":"a"}`, "X-Github-Event", "push")},
		{"github", "push", request(`{"type":"a"}`, "X-Github-Event", "push")},
		{"github", "", request(`{}`, "X-Github-Event", "push", "X-Github-Event", "ping")},
		{"gitlab", "tag_push,Tag Push Hook", request(`{"object_kind":"tag_push"}`, "X-Gitlab-Event", "Tag Push Hook")},
		{"gitlab", "user_create,System Hook", request(`{"event_name":"user_create"}`, "X-Gitlab-Event", "System Hook")},
		{"bitbucket", "repo:push", request(`{}`, "X-Event-Key", "repo:push")},
		{"shopify", "orders/create", request(`{}`, "X-Shopify-Topic", "orders/create")},
	} {
		s, _ := Of(tt.sender)
		if got := strings.Join(s.Types(tt.request), ","); got != tt.want {
			t.Errorf("%s, %s: the type is %q, want %q", tt.sender, tt.request.Body, got, tt.want)
		}
	}
}

func TestChallengesAreThoseOfTheHooksSender(t *testing.T) {
	slack := request(`{"challenge":"c","type":"url_verification"}`)
	query := func(method, query string) webhook.Request { return webhook.Request{Method: method, URL: "/?" + query} }
	for _, tt := range []struct {
		sender  string
		request webhook.Request
		want    bool
	}{
		{"slack", slack, true},
		{"slack", request(`{"type":"event_callback","event":{"type":"url_verification"}}`), false},
		{"github", slack, false},
		{"github", request("{}", "X-Github-Event", "ping"), false},
		{"github", query("GET", "hub.challenge=1"), false},
		{"", slack, true},
		{"", query("GET", "hub.mode=subscribe&hub.challenge=1"), true},
		{"", query("GET", "crc_token=1"), true},
		{"", query("POST", "challenge=1"), false},
		{"", query("POST", "validationToken=1"), true},
		{"", request("{}", "Twitch-Eventsub-Message-Type", "webhook_callback_verification"), true},
		{"", request("{}", "Twitch-Eventsub-Message-Type", "notification"), false},
		{"", request(`{"event":"endpoint.url_validation"}`), true},
	} {
		s, _ := Of(tt.sender)
		if s.IsChallenge(tt.request) != tt.want {
			t.Errorf("%q, %+v: IsChallenge is not %v", tt.sender, tt.request, tt.want)
		}
	}
}

func TestEachSenderIsImitated(t *testing.T) {
	now := time.Unix(1760000000, 0)
	for _, s := range named() {
		mustHaveItsFunctions(t, s)
		if s.UsesPublicKeys() { // nobody can imitate its token
			continue
		}
		for _, secret := range []string{"whsec_c2VjcmV0", "whsec_no-base64", "c2VjcmV0"} {
			for _, body := range [][]byte{nil, {}, []byte(`{"a": 1}`), []byte("b=2&a=1+1"), []byte("\xff;=")} {
				e := Event{URL: "https://relay.example/hooks/a/b", ID: "id-1", Body: body, DefaultType: "made"}
				r, err := s.Imitate(e, secret, now)
				if err != nil {
					t.Fatal(s.Name, err)
				}
				a := Arrival{Request: r, Received: now, URLs: []string{"https://relay.example/hooks/a"}, Below: strings.TrimPrefix(r.URL, "https://relay.example/hooks/a")}
				proof, err := s.Check(a, []string{secret})
				if _, errOther := s.Check(a, []string{"b3RoZXI="}); err != nil || errOther == nil {
					t.Errorf("%s, %s, %q: Check = %v, and with another secret %v", s.Name, secret, body, err, errOther)
				}
				if !proof.Timed && !s.HasTimeInBody && proof.ID != e.ID {
					t.Errorf("%s: the id is %q, want %s from the first of idHeaders", s.Name, proof.ID, e.ID)
				}
				if types := s.Types(r); body == nil && slices.Contains(types, "made") != s.HasTypes() || body != nil && string(r.Body) != string(body) {
					t.Errorf("%s: the body %q has become %q, with the types %q", s.Name, body, r.Body, types)
				}
			}
		}
	}
}

func TestImitationsHaveThePublishedSignatures(t *testing.T) {
	for _, e := range examples() {
		s, _ := Of(e.sender)
		event := Event{URL: "https://mycompany.com/myapp.php?foo=1&bar=2", ID: "msg_p5jXN8AQM9LWM0D4loKWxJek", Body: e.Request.Body}
		r, err := s.Imitate(event, e.secret, e.Received)
		want := e.Request.Headers[0]
		if got, _ := header(r, want[0]); err != nil || !slices.Contains(strings.Fields(got), strings.TrimPrefix(want[1], "v1a,other ")) {
			t.Errorf("%s: signed as %q, %v; want %s", e.sender, got, err, want[1])
		}
	}
}

func TestTheTypeOfAnImitationGoesWhereItsSenderHasIt(t *testing.T) {
	given := func(text string) []byte { return []byte(text) }
	for _, tt := range []struct {
		sender      string
		event       Event
		body, types string // the body is "" for an error
	}{
		{"github", Event{}, `{}`, "ping"},
		{"github", Event{Type: "release", DefaultType: "push"}, `{}`, "release"},
		{"stripe", Event{}, `{}`, ""},
		{"stripe", Event{Type: `a"b`}, `{"type":"a\"b"}`, `a"b`},
		{"stripe", Event{Body: given(` { "n": 1.0 }`), Type: "a"}, ` {"type":"a", "n": 1.0 }`, "a"},
		{"stripe", Event{Body: given(`{"type":"x", "n":{"type":1}, "type" : "y" }`), Type: "a"}, `{"type":"x", "n":{"type":1}, "type" : "a" }`, "a"},
		{"stripe", Event{Body: given(`{"type":"x"}`), DefaultType: "a"}, `{"type":"x"}`, "x"},
		{"stripe", Event{Body: given(`[]`), Type: "a"}, "", ""},
		{"stripe", Event{Body: given(`{"a":`), Type: "a"}, "", ""},
		{"svix", Event{Body: given(`{"event_type":"x"}`), Type: "a"}, `{"event_type":"a"}`, "a"},
		{"slack", Event{Type: "message"}, `{"event":{"type":"message"},"type":"event_callback"}`, "message"},
		{"slack", Event{Body: given(`{"event":{}}`), Type: "a"}, `{"event":{"type":"a"}}`, "a"},
		{"slack", Event{Body: given(`payload={"type":"a"}`), Type: "a"}, `payload={"type":"a"}`, "a"},
		{"gitlab", Event{Type: "tag_push"}, `{"object_kind":"tag_push"}`, "tag_push,Tag Push Hook"},
		{"gitlab", Event{Type: "Push Hook"}, `{}`, "Push Hook"},
		{"gitlab", Event{Body: given(`{"object_kind":"build"}`), DefaultType: "Push Hook"}, `{"object_kind":"build"}`, "build,Job Hook"},
		{"standard", Event{Conditions: []string{"0.x=1"}, DefaultType: "a"}, `{"type":"a"}`, "a"},
		{"twilio", Event{Type: "a"}, "", ""},
	} {
		s, _ := Of(tt.sender)
		r, err := s.Imitate(tt.event, "c2VjcmV0", time.Now())
		if types := strings.Join(s.Types(r), ","); string(r.Body) != tt.body || types != tt.types || (err != nil) != (tt.body == "") {
			t.Errorf("%s, %s: got %s with the types %q, %v; want %s with %q", tt.sender, tt.event.Body, r.Body, types, err, tt.body, tt.types)
		}
	}
}
