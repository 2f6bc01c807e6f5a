package pull_test

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

// fromStripe returns a request that Stripe has signed at a time.
func fromStripe(secret, body string, at time.Time) webhook.Request {
	mac := hmac.New(sha256.New, []byte(secret))
	fmt.Fprintf(mac, "%d.%s", at.Unix(), body)
	return post(body, [2]string{"Stripe-Signature", fmt.Sprintf("t=%d,v1=%x", at.Unix(), mac.Sum(nil))})
}

// newShop returns a home computer whose hook is for Stripe.
func newShop(t testing.TB, secrets ...string) *home {
	h := newHome(t)
	h.hooks[0].Verify, h.hooks[0].Secrets, h.hooks[0].Paths = "stripe", secrets, []string{"/"}
	return h
}

// replay hands over again what is selected, to a target or to those of the hook.
func (h *home) replay(s history.Selection, to string) {
	h.Helper()
	j, err := journal.Open(h.journal, h.key, h.limits)
	if err != nil {
		h.Fatal(err)
	}
	_, err = (&history.Log{Journal: j, Change: history.ChangeClosed(j), Hooks: h.readHooks}).Again(h.Context(), s, to)
	if errClose := j.Close(); err != nil || errClose != nil {
		h.Fatal(err, errClose)
	}
	p, j := h.newPull(h.handler)
	defer j.Close()
	p.Relay, p.Once = nil, true
	if err := p.Run(h.Context()); err != nil {
		h.Fatal(err)
	}
}

func (h *home) expectStates(want string) {
	h.Helper()
	if got := h.states(); got != want {
		h.Errorf("the log has %q, want %q", got, want)
	}
}

func TestSignatureIsCheckedAtTheTimeOfArrival(t *testing.T) {
	h := newShop(t, "new", "old")
	came := h.now.Add(-8 * time.Hour)
	for i, r := range []webhook.Request{
		fromStripe("new", "a", came), fromStripe("old", "b", came.Add(-5*time.Minute)),
		fromStripe("new", "c", came.Add(-5*time.Minute-time.Second)), fromStripe("new", "d", h.now), fromStripe("other", "e", came), post("f"),
	} {
		d := h.seal(fmt.Sprint("d", i), came, r)
		d.Live = i > 1
		h.relay.add(d)
	}
	began := time.Now().Unix()
	h.mustPullOnce()
	h.expect("d0 d1", "d0 d1 d2 d3 d4 d5")
	h.expectStates("d0 accepted, d1 accepted, d2 aside, d3 aside, d4 aside, d5 aside")
	if got := h.relay.answers["d4"].Status; got != http.StatusUnauthorized {
		t.Errorf("a sender with a wrong signature got %d, want 401", got)
	}
	signature := h.handler.got[1].Signature("")
	var at int64
	if _, err := fmt.Sscanf(signature[0][1], "t=%d,", &at); err != nil || at < began || !slices.Equal(signature, fromStripe("new", "b", time.Unix(at, 0)).Headers) {
		t.Errorf("signed afresh as %q, want a signature of now with the first secret", signature)
	}
}

func TestNoChangeOfUnsignedPartsGetsARequestSignedAgain(t *testing.T) {
	for name, change := range map[string]func(*webhook.Request){
		"nothing":           func(*webhook.Request) {},
		"a well-known id":   func(r *webhook.Request) { r.Headers = append(r.Headers, [2]string{"Idempotency-Key", "2"}) },
		"another signature": func(r *webhook.Request) { r.Headers[0][1] += ",v1=00" },
		"the query":         func(r *webhook.Request) { r.URL += "&b" },
		"the path":          func(r *webhook.Request) { r.URL = strings.Replace(r.URL, "?", "/a?", 1) },
		"the method":        func(r *webhook.Request) { r.Method = "PUT" },
	} {
		for status, state := range map[int]string{200: "accepted", 400: "refused"} {
			t.Run(name+" "+state, func(t *testing.T) {
				h := newShop(t, "s")
				h.handler.answer = func(pull.Delivery) (webhook.Response, error) { return webhook.Response{Status: status}, nil }
				signed, again := h.now, fromStripe("s", "x", h.now)
				h.relay.add(h.seal("d1", signed, fromStripe("s", "x", signed)))
				h.mustPullOnce()
				change(&again)
				h.now = signed.AddDate(0, 0, 6)
				h.relay.add(h.seal("d2", signed, again), h.seal("d3", h.now, again))
				h.mustPullOnce()
				h.expect("d1", "d1 d2 d3")
				h.expectStates("d1 " + state + ", d2 repeat, d3 aside")
			})
		}
	}
}

func TestForgedRequestDoesNotHideTheGenuineOne(t *testing.T) {
	h := newShop(t, "s")
	h.relay.add(h.seal("d1", h.now, fromStripe("guess", "x", h.now)), h.seal("d2", h.now, fromStripe("s", "x", h.now)))
	h.mustPullOnce()
	h.expect("d2", "d1 d2")
}

func TestReplayChecksTheSignatureAgain(t *testing.T) {
	h := newShop(t, "mistyped")
	genuine := fromStripe("s", "x", h.now)
	h.relay.add(h.seal("d1", h.now, genuine), h.seal("d2", h.now, genuine), h.seal("d3", h.now, fromStripe("guess", "y", h.now)))
	h.mustPullOnce()
	h.now = h.now.Add(8 * time.Hour)
	h.replay(history.Selection{Failed: true}, "")
	h.expect("", "d1 d2 d3")

	h.hooks[0].Secrets = []string{"s"}
	h.replay(history.Selection{Failed: true}, "")
	h.expect("d1", "d1 d2 d3")
	h.expectStates("d1 accepted, d2 repeat, d3 aside")
	if !h.handler.got[0].Verified {
		t.Error("the delivery is not verified")
	}

	h.replay(history.Selection{IDs: []string{"d3"}}, "http://other")
	h.hooks = nil
	h.replay(history.Selection{IDs: []string{"d3"}}, "http://other")
	h.expect("d1", "d1 d2 d3")
}

// The program has refused a late event, and the owner then names the sender.
func TestDeliveriesFromBeforeTheSenderWasNamedAreChecked(t *testing.T) {
	h := newHome(t)
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		if d.Signature("") == nil && d.ID != "d0" {
			return webhook.Response{Status: 400}, nil
		}
		return webhook.Response{Status: 200}, nil
	}
	inTime := fromStripe("s", "w", h.now)
	h.relay.add(h.seal("d0", h.now, inTime), h.seal("d1", h.now, fromStripe("s", "x", h.now)), h.seal("d2", h.now, fromStripe("guess", "y", h.now)))
	h.mustPullOnce()
	h.hooks[0].Verify, h.hooks[0].Secrets = "stripe", []string{"s"}
	h.relay.add(h.seal("d3", h.now, inTime))
	h.mustPullOnce()
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("d0 accepted, d1 accepted, d2 aside, d3 repeat")
}

func TestOnlyAVerifiedDeliveryIsSigned(t *testing.T) {
	d := pull.Delivery{Hook: pull.Hook{Verify: "stripe", Secrets: []string{"s"}}}
	for _, d.Verified = range []bool{false, true} {
		if got := d.Signature(""); (got != nil) != d.Verified {
			t.Errorf("verified = %v: the signature is %q", d.Verified, got)
		}
	}
}

func TestHookWithoutASecretHandsOverNothing(t *testing.T) {
	h := newShop(t)
	h.relay.add(h.seal("d1", h.now, fromStripe("", "x", h.now)))
	h.mustPullOnce()
	h.expect("", "d1")
	h.expectStates("d1 aside")
}

func TestReplayOfManyLeavesOutCopies(t *testing.T) {
	h := newShop(t, "s")
	genuine := fromStripe("s", "x", h.now)
	h.relay.add(h.seal("d1", h.now, genuine), h.seal("d2", h.now, genuine))
	h.mustPullOnce()
	h.replay(history.Selection{Since: h.now}, "http://other")
	h.replay(history.Selection{Since: h.now}, "")
	h.expect("d1 d1 d1", "d1 d2")
	h.replay(history.Selection{IDs: []string{"d2"}}, "")
	h.expect("d1 d1 d1 d2", "d1 d2")
}

func TestReplayToAnotherProgramHidesNoRepeat(t *testing.T) {
	h := newShop(t, "mistyped")
	genuine := fromStripe("s", "x", h.now)
	h.relay.add(h.seal("d1", h.now, genuine))
	h.mustPullOnce()
	h.hooks[0].Secrets = []string{"s"}
	h.relay.add(h.seal("d2", h.now, genuine))
	h.mustPullOnce()
	h.replay(history.Selection{Failed: true}, "http://other")
	h.replay(history.Selection{Failed: true}, "")
	h.expect("d2 d1", "d1 d2")
	h.expectStates("d1 repeat, d1 accepted, d2 accepted")
}

func TestForgedRequestsLeaveTheLedgerAfterAnHour(t *testing.T) {
	h := newShop(t, "s")
	h.relay.add(h.seal("d1", h.now, post("forged")))
	h.mustPullOnce()
	h.now = h.now.Add(time.Hour)
	h.mustPullOnce()
	if h.status.LedgerBytes != 0 || h.status.Failed != 1 {
		t.Errorf("status %+v, want an empty ledger, and the request in the log", h.status)
	}
}

//go:embed testdata/stripe.json
var stripeBody string

func mac(of func() hash.Hash, key, text string) []byte {
	m := hmac.New(of, []byte(key))
	m.Write([]byte(text))
	return m.Sum(nil)
}

// scheme is the way in which one sender signs requests, with a published example: secret, request
// and signature come from source. sign computes the signature as a receiver does.
type scheme struct {
	name, source string
	url          string // "" if it is not signed
	headers      [][2]string
	body         string
	header       string // the header with the signature
	sign         func(r *http.Request, body string) string
}

func schemes() []scheme {
	return []scheme{{
		name: "Standard Webhooks", source: "standard-webhooks/standard-webhooks, the libraries' own test",
		headers: [][2]string{
			{"Webhook-Id", "msg_p5jXN8AQM9LWM0D4loKWxJek"}, {"Webhook-Timestamp", "1614265330"},
			{"Webhook-Signature", "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="},
		},
		body: `{"test": 2432232314}`, header: "Webhook-Signature",
		sign: func(r *http.Request, body string) string {
			key, _ := base64.StdEncoding.DecodeString("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
			text := r.Header.Get("Webhook-Id") + "." + r.Header.Get("Webhook-Timestamp") + "." + body
			return "v1," + base64.StdEncoding.EncodeToString(mac(sha256.New, string(key), text))
		},
	}, {
		name: "GitHub", source: "GitHub docs, validating webhook deliveries",
		headers: [][2]string{{"X-Hub-Signature-256", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}},
		body:    "Hello, World!", header: "X-Hub-Signature-256",
		sign: func(_ *http.Request, body string) string {
			return "sha256=" + hex.EncodeToString(mac(sha256.New, "It's a Secret to Everybody", body))
		},
	}, {
		name: "Stripe", source: "async-stripe, src/webhook.rs, test of construct_event",
		headers: [][2]string{{"Stripe-Signature", "t=1533204620,v1=82216eca827bcb7b34b8055eb2d2d9e6bc13b9ac39ded14a61e69f70c565f53a"}},
		body:    stripeBody, header: "Stripe-Signature",
		sign: func(r *http.Request, body string) string {
			at, _, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Stripe-Signature"), "t="), ",")
			return "t=" + at + ",v1=" + hex.EncodeToString(mac(sha256.New, "webhook_secret", at+"."+body))
		},
	}, {
		name: "Twilio", source: "Twilio docs, validating requests, and twilio-python's test",
		url: "https://mycompany.com/myapp.php?foo=1&bar=2",
		headers: [][2]string{
			{"Content-Type", "application/x-www-form-urlencoded"}, {"X-Twilio-Signature", "RSOYDt4T1cUTdK1PDd93/VVr8B8="},
		},
		body: "CallSid=CA1234567890ABCDE&Caller=%2B14158675309&Digits=1234&From=%2B14158675309&To=%2B18005551212", header: "X-Twilio-Signature",
		sign: func(r *http.Request, body string) string {
			form, _ := url.ParseQuery(body)
			text := r.Header.Get(program.HeaderURL)
			for _, name := range slices.Sorted(maps.Keys(form)) {
				text += name + form.Get(name)
			}
			return base64.StdEncoding.EncodeToString(mac(sha1.New, "12345", text))
		},
	}, {
		name: "Slack", source: "Slack docs, verifying requests",
		headers: [][2]string{
			{"X-Slack-Request-Timestamp", "1531420618"},
			{"X-Slack-Signature", "v0=a2114d57b48eac39b9ad189dd8316235a7b4a8d21a10bd27519666489c69b503"},
		},
		body:   "token=xyzz0WbapA4vBCDEFasx0q6G&team_id=T1DC2JH3J&team_domain=testteamnow&channel_id=G8PSS9T3V&channel_name=foobar&user_id=U2CERLKJA&user_name=roadrunner&command=%2Fwebhook-collect&text=&response_url=https%3A%2F%2Fhooks.slack.com%2Fcommands%2FT1DC2JH3J%2F397700885554%2F96rGlfmibIGlgcZRskXaIFfN&trigger_id=398738663015.47445629121.803a0bc887a14d10d2c447fce8b6703c",
		header: "X-Slack-Signature",
		sign: func(r *http.Request, body string) string {
			text := "v0:" + r.Header.Get("X-Slack-Request-Timestamp") + ":" + body
			return "v0=" + hex.EncodeToString(mac(sha256.New, "8f742231b10e8888abcd99yyyzzz85a5", text))
		},
	}, {
		name: "LINE", source: "line-bot-sdk-nodejs, test of validateSignature",
		headers: [][2]string{{"X-Line-Signature", "t7Hn4ZDHqs6e+wdvI5TyQIvzie0DmMUmuXEBqyyE/tM="}},
		body:    `{"hello":"world"}`, header: "X-Line-Signature",
		sign: func(_ *http.Request, body string) string {
			return base64.StdEncoding.EncodeToString(mac(sha256.New, "test_secret", body))
		},
	}}
}

// After the way through relay and pull, the receiver still finds the signature valid, and only for
// the same body.
func TestSignaturesAreValidAtTheReceiver(t *testing.T) {
	for _, s := range schemes() {
		t.Run(s.name, func(t *testing.T) {
			var got *http.Request
			var body string
			receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				b, _ := io.ReadAll(r.Body)
				got, body = r, string(b)
			}))
			defer receiver.Close()

			h := newHome(t)
			r := webhook.Request{Method: "POST", URL: "https://relay.example/hooks/myapp.php", Headers: s.headers, Body: []byte(s.body)}
			if s.url != "" {
				r.Headers = s.signedFor(t, r.URL)
			}
			h.hooks = []pull.Hook{{ID: "myapp.php", Name: "app"}}
			d := h.seal("d1", h.now, r)
			d.Hook = hookHash("myapp.php")
			h.relay.add(d)
			h.pullOnceTo(receiver.URL + "/in/{hook}")

			if got == nil {
				t.Fatal("the receiver got no request")
			}
			if want := got.Header.Get(s.header); s.sign(got, body) != want || want == "" {
				t.Errorf("signed %q, want %q (%s)", s.sign(got, body), want, s.source)
			}
			if s.name != "Twilio" && s.sign(got, body+" ") == got.Header.Get(s.header) {
				t.Error("the signature is also valid for another body")
			}
		})
	}
}

// signedFor returns the headers of the example with a signature for another URL than the published
// one, after it has checked that one.
func (s scheme) signedFor(t *testing.T, url string) [][2]string {
	t.Helper()
	headers := slices.Clone(s.headers)
	signature := &headers[slices.IndexFunc(headers, func(h [2]string) bool { return h[0] == s.header })][1]
	if got := s.sign(&http.Request{Header: http.Header{program.HeaderURL: {s.url}}}, s.body); got != *signature {
		t.Fatalf("signed %q, want %q (%s)", got, *signature, s.source)
	}
	*signature = s.sign(&http.Request{Header: http.Header{program.HeaderURL: {url}}}, s.body)
	return headers
}

// pullOnceTo is pullOnce with an HTTP handler.
func (h *home) pullOnceTo(target string) {
	h.Helper()
	handler, err := program.NewHTTP(target, time.Minute)
	if err != nil {
		h.Fatal(err)
	}
	p, l := h.newPull(handler)
	defer l.Close()
	p.Once = true
	if err := p.Run(h.Context()); err != nil {
		h.Fatal(err)
	}
}

func TestATokenOrAnHMACChangesNothingAboutRepeats(t *testing.T) {
	signed := func(body string, more ...[2]string) webhook.Request {
		return post(body, append(more, [2]string{"Authorization", senderSecret}, [2]string{"X-Mac", hex.EncodeToString(mac(sha256.New, senderSecret, body))})...)
	}
	key, other := [2]string{"Idempotency-Key", "1"}, signed("press")
	other.URL += "&off"
	for _, options := range []string{"", "verify=token", "verify=hmac:X-Mac"} {
		h := newHome(t)
		h.setOptions(options)
		for i, r := range []webhook.Request{signed("press"), signed("press"), other, signed("x", key), signed("x", key)} {
			h.receive(fmt.Sprint("d", i+1), r)
		}
		h.expectStates("d1 accepted, d2 accepted, d3 accepted, d4 accepted, d5 repeat")
		for _, d := range h.handler.got {
			if d.Repeat != (d.ID == "d2") {
				t.Errorf("%q: %s is marked as a repeat: %t", options, d.ID, d.Repeat)
			}
		}
	}
}
