package signature

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// example is a request with a valid signature.
type example struct {
	sender, secret string
	Arrival
}

// examples are those that GitHub, Standard Webhooks, Twilio and Atlassian publish.
func examples() []example {
	return []example{
		{"github", "It's a Secret to Everybody", Arrival{Request: webhook.Request{Body: []byte("Hello, World!"), Headers: [][2]string{
			{"X-Hub-Signature-256", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}}}}},
		{"standard", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", Arrival{Received: time.Unix(1614265330, 0), Request: webhook.Request{
			Body: []byte(`{"test": 2432232314}`), Headers: [][2]string{
				{"Webhook-Signature", "v1a,other v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="},
				{"Webhook-Id", "msg_p5jXN8AQM9LWM0D4loKWxJek"}, {"Webhook-Timestamp", "1614265330"}}}}},
		{"twilio", "12345", Arrival{URLs: []string{"http://onion", "https://mycompany.com:443/myapp.php"}, Below: "?foo=1&bar=2", Request: webhook.Request{
			Body: []byte("Digits=1234&To=%2B18005551212&From=%2B14158675309&Caller=%2B14158675309&CallSid=CA1234567890ABCDE"), Headers: [][2]string{
				{"X-Twilio-Signature", "RSOYDt4T1cUTdK1PDd93/VVr8B8="}, {"Content-Type", "application/x-www-form-urlencoded; charset=UTF-8"}}}}},
		{"bitbucket", "It's a Secret to Everybody", Arrival{Request: webhook.Request{Body: []byte("Hello World!"), Headers: [][2]string{
			{"X-Hub-Signature", "sha256=a4771c39fbe90f317c7824e83ddef3caae9cb3d976c214ace1f2937e133263c9"}}}}},
	}
}

func (e example) check(t testing.TB) error {
	t.Helper()
	s, err := Of(e.sender)
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Check(e.Arrival, []string{"b3RoZXI=", e.secret})
	return err
}

func TestPublishedExamplesPassAndNoChangeOfThemDoes(t *testing.T) {
	for name, change := range map[string]func(*example){
		"":                func(*example) {},
		"the secret":      func(e *example) { e.secret = strings.Replace(e.secret, e.secret[len(e.secret)-2:], "AA", 1) },
		"the body":        func(e *example) { e.Request.Body[len(e.Request.Body)-1]++ },
		"no signature":    func(e *example) { e.Request.Headers = e.Request.Headers[1:] },
		"two signatures":  func(e *example) { e.Request.Headers = append(e.Request.Headers, e.Request.Headers[0]) },
		"a cut signature": func(e *example) { h := &e.Request.Headers[0]; h[1] = h[1][:len(h[1])-4] },
	} {
		for _, e := range examples() {
			change(&e)
			if err := e.check(t); (err == nil) != (name == "") {
				t.Errorf("%s, changing %q: %v", e.sender, name, err)
			}
		}
	}
}

func TestTwilioSignsTheURLAndEveryBody(t *testing.T) {
	const hash = "0a1ff7634d9ab3b95db5c9a2dfe9416e41502b283a80c7cf19632632f96e6620"
	withJSON := func(e *example) {
		e.Below = "?foo=1&bar=2&bodySHA256=" + hash
		e.Request = webhook.Request{URL: e.Below, Body: []byte(`{"property": "value", "boolean": true}`),
			Headers: [][2]string{{"X-Twilio-Signature", "a9nBmqA0ju/hNViExpshrM61xv4="}}}
	}
	for _, tt := range []struct {
		name   string
		change func(*example)
		passes bool
	}{
		{"JSON", withJSON, true},
		{"other JSON", func(e *example) { withJSON(e); e.Request.Body = []byte("{}") }, false},
		{"a form that claims to be JSON", func(e *example) { e.Request.Headers[1][1] = "application/json" }, false},
		{"another query", func(e *example) { e.Below += "&more" }, false},
		{"another hook", func(e *example) { e.URLs = []string{"https://mycompany.com/other.php"} }, false},
	} {
		e := examples()[2]
		tt.change(&e)
		if err := e.check(t); (err == nil) != tt.passes {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}

// A relay must not get an id signed that the sender has not signed.
func TestOnlyTheCheckedIDIsSignedAfresh(t *testing.T) {
	e := examples()[1]
	for i, h := range slices.Clone(e.Request.Headers) {
		e.Request.Headers = append(e.Request.Headers, [2]string{strings.Replace(h[0], "Webhook", "Svix", 1), h[1]})
		e.Request.Headers[i][1] = "forged"
	}
	s, _ := Of("Svix")
	if err := e.check(t); err != nil {
		t.Fatal(err)
	}
	headers := s.Sign(e.Request, []string{e.secret}, "", e.Received)
	if len(headers) != 6 || headers[0][1] != "msg_p5jXN8AQM9LWM0D4loKWxJek" || headers[3][1] != headers[0][1] {
		t.Errorf("signed as %q, want the genuine id under both names", headers)
	}
}

func TestSecretsOfTheWrongKindAreRefused(t *testing.T) {
	for name, secret := range map[string]string{"stripe": "sk_live_1", "slack": "xoxb-1", "svix": "whsec_not base64", "github": ""} {
		s, _ := Of(name)
		if err := s.CheckSecret(secret); err == nil || secret != "" && strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v, want an error without the secret", name, err)
		}
	}
}

func TestTokenPassesOnlyForGitLabAndGetsNoSignature(t *testing.T) {
	secrets := []string{"whsec_c2VjcmV0", "my token!"}
	for _, tt := range []struct{ sender, header, token, want string }{
		{"gitlab", "X-Gitlab-Token", "my token!", ""},
		{"gitlab", "X-Gitlab-Token", "my token", "its token does not match the secret"},
		{"gitlab", "X-Gitlab-Token", "", "it lacks the header X-Gitlab-Token"},
		{"standard", "X-Gitlab-Token", "my token!", "it lacks the header Webhook-Signature"},
		{"standard", "", "my token!", "it lacks the header Webhook-Signature"},
	} {
		s, _ := Of(tt.sender)
		r := webhook.Request{Headers: [][2]string{{tt.header, tt.token}}}
		got := ""
		if _, err := s.Check(Arrival{Request: r}, secrets); err != nil {
			got = err.Error()
		} else if fresh := s.Sign(r, secrets, "", time.Now()); fresh != nil || s.CheckSecret(tt.token) != nil {
			t.Errorf("%+v: signed as %q, or refused as a secret", tt, fresh)
		}
		if got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestHeadersShowImpatientSenders(t *testing.T) {
	for name, want := range map[string]time.Duration{
		"X-Gitea-Delivery": 4 * time.Second, "X-Shopify-Hmac-Sha256": 4 * time.Second, "X-Slack-Signature": 2500 * time.Millisecond,
		"X-Gitlab-Token": 0,
	} {
		if got := DeadlineOf(http.Header{name: {"1"}, "X-Github-Delivery": {"1"}}, ""); got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
	if _, err := Of(""); err == nil {
		t.Error("a sender without a name can be chosen")
	}
}

// Without the secret no request passes. What is signed afresh passes, and only with its own body.
func FuzzSignatures(f *testing.F) {
	f.Add("t=1760000000,v1=00", "1760000000", []byte("a=1&a=2"))
	f.Add("v1,AA== v1,", "-1", []byte("{}"))
	f.Fuzz(func(t *testing.T, value, other string, body []byte) {
		now := time.Unix(1760000000, 0)
		for _, s := range named() {
			a := Arrival{Received: now, URLs: []string{"https://relay.example/hooks/a"}, Request: webhook.Request{Body: body, Headers: [][2]string{
				{"Content-Type", "application/x-www-form-urlencoded"}, {"Webhook-Id", "m" + other}, {"Webhook-Timestamp", other}, {"X-Slack-Request-Timestamp", other},
				{"Stripe-Signature", value}, {"X-Slack-Signature", value}, {"Webhook-Signature", value}, {"X-Twilio-Signature", value}, {"X-Hub-Signature-256", value},
				{"X-Hub-Signature", value}, {"X-Shopify-Hmac-Sha256", value},
			}}}
			if _, err := s.Check(a, []string{"c2VjcmV0"}); err == nil {
				t.Fatalf("%s: it passes", s.Name)
			}
			if a.Request.Headers = s.Sign(a.Request, []string{"c2VjcmV0"}, a.URLs[0], now); a.Request.Headers == nil {
				continue
			}
			a.Request.Headers = append(a.Request.Headers, [2]string{"Content-Type", "application/x-www-form-urlencoded"})
			if _, err := s.Check(a, []string{"c2VjcmV0"}); err != nil {
				t.Fatalf("%s: signed afresh: %v", s.Name, err)
			}
			a.Request.Body = append([]byte("forged=1&"), body...)
			if _, err := s.Check(a, []string{"c2VjcmV0"}); err == nil && !strings.Contains(string(body), "1") {
				t.Fatalf("%s: another body passes", s.Name)
			}
		}
	})
}

func TestGiteaMaySignOnlyThePayloadOfAForm(t *testing.T) {
	const form = "payload=Hello%2C+World%21"
	gitea := [2]string{"X-Gitea-Delivery", "1"}
	for _, tt := range []struct {
		body   string
		header [2]string
		passes bool
	}{
		{form, gitea, true}, {"Hello, World!", gitea, true}, {form, [2]string{"X-Github-Delivery", "1"}, false},
		{form + "%21", gitea, false}, {form + "&ref=main", gitea, false}, {form + "&" + form, gitea, false}, {"a=1&" + form, gitea, false},
	} {
		e := examples()[0]
		e.Request.Body, e.Request.Headers = []byte(tt.body), append(e.Request.Headers, tt.header)
		if err := e.check(t); (err == nil) != tt.passes {
			t.Errorf("%s with %s: got %v, want it to pass: %v", tt.body, tt.header[0], err, tt.passes)
		}
	}
}

func TestPaddleWantsItsSecretKeyAndATime(t *testing.T) {
	s, _ := Of("paddle")
	if err := s.CheckSecret("pdl_live_apikey_01"); err == nil {
		t.Error("a key for the API passes as a secret")
	}
	right := fmt.Sprintf("h1=%x", sumOf(sha256.New, "key", "1000:body"))
	for value, passes := range map[string]bool{
		"ts=1000;" + right: true, "ts=1000;h1=00;" + right: true, "ts=1000;" + right + ";h1=00": true,
		"ts=1001;" + right: false, right: false, "ts=1000": false,
	} {
		_, err := s.Check(Arrival{Request: request("body", "Paddle-Signature", value), Received: time.Unix(1010, 0)}, []string{"key"})
		if (err == nil) != passes {
			t.Errorf("%s: got %v, want it to pass: %t", value, err, passes)
		}
	}
}
