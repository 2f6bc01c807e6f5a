package pull_test

import (
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A request comes twice, under two ids of the relay. The target accepts the first. The second is withheld only if a
// well-known header proves that it is the same.
func TestWhatHappensToARepeat(t *testing.T) {
	const (
		dropped = "d1"
		arrives = "d1 d2"
	)
	signature := [2]string{"X-Acme-Signature", "0a1b"}
	for _, tt := range []struct {
		name          string
		first, second webhook.Request
		want          string
		marked        bool // it is marked as a repeat
	}{
		{"no signature, no id", post("ring"), post("ring"), arrives, true},
		{"signed, no id", post("ring", signature), post("ring", signature), arrives, true},
		{"a time in the signature", post("x", [2]string{"Stripe-Signature", "t=1533204620,v1=82"}), post("x", [2]string{"Stripe-Signature", "t=1533204620,v1=82"}), dropped, false},
		{"an id of GitHub", post("x", [2]string{"X-Github-Delivery", "1"}), post("x", [2]string{"X-Github-Delivery", "1"}), dropped, false},
		{"a signature of LINE", post("x", [2]string{"X-Line-Signature", "s"}), post("x", [2]string{"X-Line-Signature", "s"}), dropped, false},
		{"the same second, and another event id", post("x", [2]string{"Webhook-Timestamp", "1760000000"}, [2]string{"X-Event-Id", "1"}),
			post("x", [2]string{"Webhook-Timestamp", "1760000000"}, [2]string{"X-Event-Id", "2"}), arrives, true},
		{"an empty key", post("x", [2]string{"Idempotency-Key", ""}), post("x", [2]string{"Idempotency-Key", ""}), arrives, true},
		{"RFC 9421", post("x", [2]string{"Signature-Input", `sig=("@method");created=1618884473`}), post("x", [2]string{"Signature-Input", `sig=("@method");created=1618884473`}), arrives, true},
		{"an event id", post("x", signature, [2]string{"X-Event-Id", "e1"}), post("x", signature, [2]string{"X-Event-Id", "e1"}), arrives, true},
		{"another event id, which is not signed", post("x", signature, [2]string{"X-Event-Id", "e1"}), post("x", signature, [2]string{"X-Event-Id", "e2"}), arrives, false},
		{"a signed time, and a forged id", post("x", signature, [2]string{"X-Acme-Timestamp", "1760000000"}),
			post("x", signature, [2]string{"X-Acme-Timestamp", "1760000000"}, [2]string{"X-Request-Id", "7"}), arrives, true},
		{"an event id without a signature", post("x", [2]string{"X-Event-Id", "e1"}), post("x", [2]string{"X-Event-Id", "e1"}), arrives, true},
		{"the id of a door in the signed body, and another event id", post(`{"id":"gate"}`, signature, [2]string{"X-Event-Id", "1"}),
			post(`{"id":"gate"}`, signature, [2]string{"X-Event-Id", "2"}), arrives, false},
		{"another topic in the same second", post(`{"id":7}`, [2]string{"X-Acme-Signature", "t=1760000000,v1=82"}, [2]string{"X-Topic", "created"}),
			post(`{"id":7}`, [2]string{"X-Acme-Signature", "t=1760000000,v1=82"}, [2]string{"X-Topic", "paid"}), arrives, true},
		{"an id in a signed form", post("From=1&MessageSid=SM1", signature), post("From=1&MessageSid=SM1", signature), arrives, true},
		{"a time in the signed body", post(`{"at":1760000000123}`, signature), post(`{"at":1760000000123}`, signature), arrives, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHome(t)
			h.relay.add(h.seal("d1", h.now, tt.first))
			h.mustPullOnce()
			h.relay.add(h.seal("d2", h.now.Add(time.Second), tt.second))
			h.mustPullOnce()
			h.expect(tt.want, "d1 d2")
			if got := h.handler.got[len(h.handler.got)-1].Repeat; got != tt.marked {
				t.Errorf("marked as a repeat: %v, want %v", got, tt.marked)
			}
		})
	}
}

// A hacked relay can claim any time of the last week for a request that it repeats.
func TestTimeThatTheRelayClaimsHidesNoRepeat(t *testing.T) {
	signature, forged := [2]string{"Stripe-Signature", "t=1760000000,v1=0a1b"}, [2]string{"X-Event-Id", "e1"}
	for name, again := range map[string]webhook.Request{
		"as it was": post(`{"at":1760000000123}`, signature), "with a forged id": post(`{"at":1760000000123}`, signature, forged),
	} {
		for _, late := range [][2]int{{0, 3}, {3, 0}} {
			t.Run(fmt.Sprint(name, late), func(t *testing.T) {
				h := newHome(t)
				start := h.now
				h.now = start.AddDate(0, 0, 4)
				h.relay.add(h.seal("d1", start.AddDate(0, 0, late[0]), post(`{"at":1760000000123}`, signature)))
				h.mustPullOnce()
				h.relay.add(h.seal("d2", start.AddDate(0, 0, late[1]), again))
				h.mustPullOnce()
				h.expect("d1", "d1 d2")
			})
		}
	}
}

// A hacked relay cannot hide a signed time behind more headers than the ledger has room for.
func TestManyIDsHideNoRepeat(t *testing.T) {
	h := newHome(t)
	signed := [][2]string{{"X-Slack-Signature", "v0=0a1b"}, {"X-Slack-Request-Timestamp", "1760000000"}}
	forged := slices.Clone(signed)
	for i := range 50 {
		forged = append(forged, [2]string{fmt.Sprintf("X-%d-Request-Id", i), "1"})
	}
	for i, headers := range [][][2]string{signed, forged, signed} {
		h.relay.add(h.seal(fmt.Sprint("d", i), h.now, post("x", headers...)))
		h.mustPullOnce()
	}
	h.expect("d0", "d0 d1 d2")
	if got := h.states(); got != "d0 accepted, d1 repeat, d2 repeat" {
		t.Error(got)
	}
}

// senderSecret is valid for every sender. The key of Standard Webhooks in it is "secret".
const senderSecret = "whsec_c2VjcmV0"

func formType() [2]string { return [2]string{"Content-Type", "application/x-www-form-urlencoded"} }

// eventOf returns a request of a sender at a time. Events differ only in their id, which is where the sender has it.
func eventOf(sender, id string, at time.Time) webhook.Request {
	now, body := fmt.Sprint(at.Unix()), `{"action":"removed"}`
	switch sender {
	case "stripe":
		return fromStripe(senderSecret, `{"id":"`+id+`"}`, at)
	case "slack":
		body = `{"event_id":"` + id + `"}`
		return post(body, [2]string{"X-Slack-Request-Timestamp", now},
			[2]string{"X-Slack-Signature", fmt.Sprintf("v0=%x", mac(sha256.New, senderSecret, "v0:"+now+":"+body))})
	case "paddle":
		body = `{"event_id":"` + id + `","notification_id":"` + now + `"}`
		return post(body, [2]string{"Paddle-Signature", fmt.Sprintf("ts=%s;h1=%x;h1=00", now, mac(sha256.New, senderSecret, now+":"+body))})
	case "standard", "svix":
		prefix := map[string]string{"standard": "Webhook-", "svix": "Svix-"}[sender]
		return post(body, [2]string{prefix + "Id", id}, [2]string{prefix + "Timestamp", now},
			[2]string{prefix + "Signature", "v1," + base64.StdEncoding.EncodeToString(mac(sha256.New, "secret", id+"."+now+"."+body))})
	case "gitlab":
		return post(body, [2]string{"Idempotency-Key", id}, [2]string{"X-Gitlab-Token", senderSecret}, [2]string{"X-Gitlab-Event-Uuid", "shared"})
	case "gitlab signing":
		r := eventOf("standard", id, at)
		r.Headers = append(r.Headers, [2]string{"X-Gitlab-Token", "for another program"})
		return r
	case "bitbucket", "bitbucket center":
		name := map[string]string{"bitbucket": "X-Request-Uuid", "bitbucket center": "X-Request-Id"}[sender]
		return post(body, [2]string{name, id}, [2]string{"X-Hub-Signature", fmt.Sprintf("sha256=%x", mac(sha256.New, senderSecret, body))})
	case "shopify":
		return post(body, [2]string{"X-Shopify-Webhook-Id", id},
			[2]string{"X-Shopify-Hmac-Sha256", base64.StdEncoding.EncodeToString(mac(sha256.New, senderSecret, body))})
	case "line": // it changes the body of a resend
		body = `{"events":[{"webhookEventId":"` + id + `","timestamp":` + now + `000}]}`
		return post(body, [2]string{"X-Line-Signature", base64.StdEncoding.EncodeToString(mac(sha256.New, senderSecret, body))})
	case "wechat":
		r := post("<xml><MsgId>" + id + "</MsgId></xml>")
		r.URL += fmt.Sprintf("&signature=%x&timestamp=%s&nonce=9", sha1.Sum([]byte(now+"9"+senderSecret)), now)
		return r
	case "twilio":
		return post("CallSid=CA1&Digits=1", formType(), [2]string{"I-Twilio-Idempotency-Token", id},
			[2]string{"X-Twilio-Signature", base64.StdEncoding.EncodeToString(mac(sha1.New, senderSecret, post("").URL+"CallSidCA1Digits1"))})
	}
	return post(body, [2]string{"X-Github-Delivery", id}, [2]string{"X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac(sha256.New, senderSecret, body))})
}

func slackProbe() webhook.Request { return post("ssl_check=1&token=abc", formType()) }

// newHomeFor returns a home computer whose hook names a sender.
func newHomeFor(t testing.TB, sender string) *home {
	h := newHome(t)
	h.hooks[0].Verify, h.hooks[0].Secrets, h.hooks[0].Relay = sender, []string{senderSecret}, "https://relay.example"
	return h
}

// receive has pull fetch a request whose sender waits.
func (h *home) receive(id string, r webhook.Request) {
	h.Helper()
	d := h.seal(id, h.now, r)
	d.Live = true
	h.relay.add(d)
	h.mustPullOnce()
}

// expectHanded checks which deliveries the handler got. A star follows one that is marked as a repeat.
func (h *home) expectHanded(want string) {
	h.Helper()
	var got []string
	for _, d := range h.handler.got {
		got = append(got, d.ID+map[bool]string{true: "*"}[d.Repeat])
	}
	if strings.Join(got, " ") != want {
		h.Errorf("the handler got %q, want %q", got, want)
	}
}

// d1 is an event, d2 a copy of that request, d3 the sender's resend, d4 an equal second event, and d5 Slack's probe.
func TestSequencesOfEachSender(t *testing.T) {
	const usual = "d1 accepted, d2 repeat, d3 repeat, d4 accepted"
	tests := []struct {
		sender, handed, log string
		probe               int // the answer of pull; 0 leaves the relay's 200
	}{
		{"stripe", "d1 d4", usual + ", d5 aside", 401},
		{"slack", "d1 d4", usual, 0},
		{"paddle", "d1 d4", usual + ", d5 aside", 401},
		{"standard", "d1 d4", usual + ", d5 aside", 401},
		{"svix", "d1 d4", usual + ", d5 aside", 401},
		{"twilio", "d1 d4*", usual + ", d5 aside", 401},
		{"github", "d1 d4*", usual + ", d5 aside", 401},
		{"gitlab", "d1 d4*", usual + ", d5 aside", 401},
		{"gitlab signing", "d1 d4", usual + ", d5 aside", 401},
		{"bitbucket", "d1 d4*", usual + ", d5 aside", 401},
		{"bitbucket center", "d1 d4*", usual + ", d5 aside", 401},
		{"shopify", "d1 d4*", usual + ", d5 aside", 401},
		{"line", "d1 d3 d4", "d1 accepted, d2 repeat, d3 accepted, d4 accepted, d5 aside", 401},
		{"wechat", "d1 d4", usual + ", d5 aside", 401},
	}
	untested := senderNames()
	for _, tt := range tests {
		untested = slices.DeleteFunc(untested, func(name string) bool { return name == tt.sender })
		for _, on := range []bool{true, false} {
			t.Run(fmt.Sprint(tt.sender, " home on ", on), func(t *testing.T) {
				h := newHomeFor(t, strings.Fields(tt.sender)[0])
				first := eventOf(tt.sender, "e1", h.now)
				for i, r := range []webhook.Request{first, first, eventOf(tt.sender, "e1", h.now.Add(time.Minute)), eventOf(tt.sender, "e2", h.now), slackProbe()} {
					if id := fmt.Sprint("d", i+1); on {
						h.receive(id, r)
					} else {
						h.relay.add(h.seal(id, h.now, r))
					}
				}
				h.now = h.now.Add(8 * time.Hour)
				h.mustPullOnce()
				h.expect(strings.ReplaceAll(tt.handed, "*", ""), "d1 d2 d3 d4 d5")
				h.expectHanded(tt.handed)
				h.expectStates(tt.log)
				if second, probe := h.relay.answers["d4"].Status, h.relay.answers["d5"].Status; on && (second != http.StatusOK || probe != tt.probe) {
					t.Errorf("the second event got %d and the probe %d, want the program's 200 and %d", second, probe, tt.probe)
				}
			})
		}
	}
	if len(untested) > 0 {
		t.Errorf("the senders %q need a row in this test, and a case in eventOf", untested)
	}
}

// senderNames returns the values of Hook.Verify, except hmac: and token, which have no ids of their own, and the senders
// with public keys, which the end-to-end tests imitate.
func senderNames() []string {
	all := signature.Names()
	return strings.Fields(regexp.MustCompile(`\(.*?\)|,|teams|googlechat|hmac:HEADER or token`).ReplaceAllString(all, " "))
}

// d1 is an event, d2 a copy of that request, and d3 an equal second event. d4 is a copy after the hook has got verify=.
func TestTheIDOfEachSenderProvesARepeatWithoutASecret(t *testing.T) {
	for _, name := range slices.DeleteFunc(senderNames(), func(name string) bool { return name == "paddle" || name == "wechat" }) {
		t.Run(name, func(t *testing.T) {
			h := newHomeFor(t, "")
			sender, _ := signature.Of(name)
			for i, id := range []string{"e1", "e1", "e2", "e1"} {
				event := signature.Event{URL: "https://relay.example/hooks/secret-id", ID: id, Body: []byte(`{"id":"` + id + `"}`), DefaultType: "made"}
				r, err := sender.Imitate(event, senderSecret, h.now)
				if err != nil {
					t.Fatal(err)
				}
				if i == 3 {
					h.hooks[0].Verify = name
				}
				h.receive(fmt.Sprint("d", i+1), r)
			}
			h.expectHanded("d1 d3")
		})
	}
}

func TestAnEventOfLINEIsKnownAfterItsHookHasChangedFromHMAC(t *testing.T) {
	h := newHomeFor(t, "hmac:X-Line-Signature")
	event := eventOf("line", "e1", h.now)
	h.receive("d1", event)
	h.hooks[0].Verify = "line"
	h.receive("d2", event)
	h.expectHanded("d1")
}

func TestWithoutVerifyEachRequestOfPaddleRuns(t *testing.T) {
	h := newHome(t)
	for i, after := range []time.Duration{0, 0, time.Second} {
		h.receive(fmt.Sprint("d", i+1), eventOf("paddle", "e1", h.now.Add(after)))
	}
	for _, id := range []string{"d4", "d5"} { // a proxy has numbered these
		r := eventOf("paddle", "e1", h.now)
		r.Headers = append(r.Headers, [2]string{"Idempotency-Key", id})
		h.receive(id, r)
	}
	h.expectHanded("d1 d2* d3 d4 d5")
}

func fromBitbucket(id string, more ...[2]string) webhook.Request {
	return post("{}", append(more, [2]string{"X-Event-Key", "repo:push"}, [2]string{"X-Request-Uuid", id})...)
}

func fromPagerDuty(id string) webhook.Request {
	return post("{}", [2]string{"X-Pagerduty-Signature", "v1=0"}, [2]string{"X-Webhook-Id", id})
}

func TestOnlyTheIDOfAKnownSenderWithholdsARequest(t *testing.T) {
	webhookID := post("{}", [2]string{"X-Webhook-Id", "e1"})
	sameTime, common := [2]string{"X-Event-Time", "12:00"}, post("{}", [2]string{"X-Request-Uuid", "e1"})
	for name, tt := range map[string]struct {
		first, second webhook.Request
		handed        string
	}{
		"the same id":                 {fromBitbucket("e1", sameTime), fromBitbucket("e1", sameTime), "d1"},
		"the same id without a digit": {fromBitbucket("a"), fromBitbucket("a"), "d1"},
		"another id":                  {fromBitbucket("e1"), fromBitbucket("e2"), "d1 d2"},
		"another id at the same time": {fromBitbucket("e1", sameTime), fromBitbucket("e2", sameTime), "d1 d2*"},
		"PagerDuty":                   {fromPagerDuty("e1"), fromPagerDuty("e1"), "d1"},
		"another id of PagerDuty":     {fromPagerDuty("e1"), fromPagerDuty("e2"), "d1 d2*"},
		"PagerDuty's header alone":    {webhookID, webhookID, "d1 d2*"},
		"an unknown sender":           {common, common, "d1 d2*"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHomeFor(t, "")
			h.receive("d1", tt.first)
			h.receive("d2", tt.second)
			h.expectHanded(tt.handed)
		})
	}
}

// Release 6 wrote this digest for the event e1.
func TestLedgerOfAnEarlierReleaseKnowsAnEventOfBitbucket(t *testing.T) {
	h := newHomeFor(t, "")
	digest, _ := hex.DecodeString("656fe91f1d8536f2987f84f18f22339640af5586387c4f4e0ff73bf3a42eee02")
	j, err := journal.Open(h.journal, h.key, h.limits)
	if err != nil {
		t.Fatal(err)
	}
	err = j.Save(h.now, &journal.Entry{
		ID: "d1", Received: h.now, Arrived: h.now, HookHash: hookHash("secret-id"), Sealed: []byte("x"),
		Digests: [][32]byte{[32]byte(digest)}, Targets: []journal.Target{{State: journal.Accepted}},
	})
	if errClose := j.Close(); err != nil || errClose != nil {
		t.Fatal(err, errClose)
	}
	h.receive("d2", fromBitbucket("e1"))
	h.receive("d3", fromBitbucket("e2"))
	h.expectHanded("d3")
}

func TestOnlyAnEqualIDAtTheSameAddressProvesARepeat(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*webhook.Request)
		handed string
	}{
		"another header": {func(r *webhook.Request) { r.Headers = append(r.Headers, [2]string{"Idempotency-Key", "2"}) }, "d1"},
		"no id":          {func(r *webhook.Request) { r.Headers = r.Headers[1:] }, "d1 d2* d3*"},
		"another query":  {func(r *webhook.Request) { r.URL += "&b" }, "d1 d2*"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHomeFor(t, "github")
			changed := eventOf("github", "e1", h.now)
			tt.change(&changed)
			h.receive("d1", eventOf("github", "e1", h.now))
			h.receive("d2", changed)
			h.receive("d3", changed)
			h.expectHanded(tt.handed)
		})
	}
}

func TestRefusedEqualEventMayComeAgain(t *testing.T) {
	h := newHomeFor(t, "github")
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		return webhook.Response{Status: map[bool]int{true: 400, false: 200}[d.ID == "d2"]}, nil
	}
	h.receive("d1", eventOf("github", "e1", h.now))
	h.receive("d2", eventOf("github", "e2", h.now))
	h.replay(history.Selection{Failed: true}, "")
	h.receive("d3", eventOf("github", "e2", h.now))
	h.receive("d4", eventOf("github", "e2", h.now))
	h.expectHanded("d1 d2* d2* d3*")
}

func TestEqualEventsArriveAfterTheSecretIsCorrected(t *testing.T) {
	for _, sender := range []string{"github", "twilio"} {
		h := newHomeFor(t, sender)
		h.hooks[0].Secrets = []string{"mistyped"}
		for i, id := range []string{"e1", "e1", "e2"} {
			h.receive(fmt.Sprint("d", i+1), eventOf(sender, id, h.now))
		}
		h.hooks[0].Secrets = []string{senderSecret}
		h.replay(history.Selection{Failed: true}, "")
		h.expectStates("d1 accepted, d2 repeat, d3 accepted")
	}
}

// Release 3 wrote one digest, of the signed bytes.
func TestLedgerOfAnEarlierReleaseWithholdsNoEqualEvent(t *testing.T) {
	h := newHomeFor(t, "github")
	event := eventOf("github", "e2", h.now)
	j, err := journal.Open(h.journal, h.key, h.limits)
	if err != nil {
		t.Fatal(err)
	}
	err = j.Save(h.now, &journal.Entry{
		ID: "d1", Received: h.now, Arrived: h.now, HookHash: hookHash("secret-id"), Verified: "github", Sealed: []byte("x"),
		Digests: [][32]byte{sha256.Sum256([]byte("\x00\x00\x00\x00\x00\x00\x00\x14signed for secret-id" + string(event.Body)))},
		Targets: []journal.Target{{State: journal.Accepted}},
	})
	if errClose := j.Close(); err != nil || errClose != nil {
		t.Fatal(err, errClose)
	}
	h.receive("d2", event)
	h.expectHanded("d2*")
}

func TestNoProbeReachesTheProgram(t *testing.T) {
	for name, tt := range map[string]struct {
		request webhook.Request
		log     string
	}{
		"a GET":             {webhook.Request{Method: "GET", URL: "https://relay.example/hooks/secret-id?ssl_check=1&token=abc"}, ""},
		"with a command":    {post("ssl_check=1&command=%2Fopen", formType()), ""},
		"in a text":         {post("command=%2Fopen&text=ssl_check%3D1", formType()), "d1 aside"},
		"a wrong signature": {post("ssl_check=1", eventOf("slack", "e1", time.Time{}).Headers...), "d1 aside"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHomeFor(t, "slack")
			h.receive("d1", tt.request)
			h.replay(history.Selection{Since: h.now}, "")
			h.expect("", "d1")
			h.expectStates(tt.log)
		})
	}
}

func TestReplaySettlesAProbeThatWasSetAside(t *testing.T) {
	h := newHomeFor(t, "stripe")
	h.receive("d1", slackProbe())
	h.expectStates("d1 aside")
	h.hooks[0].Verify = "slack"
	for _, s := range []history.Selection{{Failed: true}, {IDs: []string{"d1"}}} {
		h.replay(s, "")
		h.expect("", "d1")
		h.expectStates("d1 repeat")
	}
}

func TestSenderImpliesADeadlineUnlessTheHookHasOne(t *testing.T) {
	for options, want := range map[string]float64{
		"verify=slack": 2.5, "verify=slack deadline=1s": 1, "deadline=5s verify=slack": 5,
		"verify=stripe": 0, "verify=standard": 0, "verify=svix": 0, "verify=twilio": 0, "verify=github": 0,
		"verify=gitlab": 0, "verify=bitbucket": 0, "verify=shopify": 4, "verify=shopify deadline=9s": 9, "deadline=9s": 9,
		"verify=paddle": 4, "verify=hmac:X-Signature": 0,
	} {
		h := newHome(t)
		hooks, err := pull.ParseHooks(strings.NewReader("app secret-id " + options))
		if err != nil {
			t.Fatal(err)
		}
		h.hooks = hooks
		h.mustPullOnce()
		if got := h.relay.deadlines[hookHash("secret-id")]; got != want {
			t.Errorf("%s: registered a deadline of %v seconds, want %v", options, got, want)
		}
	}
}

// d2 and d3 are resends, each with a new time and signature.
func TestAResendRunsUntilTheProgramHasAcceptedOne(t *testing.T) {
	for _, sender := range []string{"stripe", "slack", "standard", "svix", "gitlab signing"} {
		for _, verify := range []string{"", strings.Fields(sender)[0]} {
			for first, prepare := range map[string]func(*home){
				"refused": func(h *home) { h.answerWith(400, "d1") },
				"aside":   func(h *home) { h.answerWith(301, "d1") },
				"skipped": func(h *home) { h.hooks[0].If = []string{"a=b"} },
			} {
				t.Run(sender+" "+verify+" "+first, func(t *testing.T) {
					h := newHomeFor(t, verify)
					prepare(h)
					for i := range 3 {
						h.receive(fmt.Sprint("d", i+1), eventOf(sender, "e1", h.now.Add(time.Duration(i)*time.Second)))
						h.hooks[0].If = nil
					}
					h.expectStates("d1 " + first + ", d2 accepted, d3 repeat")
				})
			}
		}
	}
}

func TestOnlyItsIDMakesAnEventOfStripeAResend(t *testing.T) {
	h := newHomeFor(t, "stripe")
	h.now = time.Now().Truncate(time.Second) // a test event has the real time
	for i, body := range []string{`{"id":"e1","pending_webhooks":2}`, `{"id":"e1","pending_webhooks":1}`, `{}`, `{}`} {
		h.receive(fmt.Sprint("d", i+1), fromStripe(senderSecret, body, h.now.Add(time.Duration(i)*time.Second)))
	}
	trial, _, err := h.postTrial("", []byte(`{"id":"e1"}`))
	if err != nil {
		t.Fatal(err)
	}
	trial.URL = post("").URL
	h.receive("test", trial)
	h.expectHanded("d1 d3 d4 test")
}

func TestAnEventThatIsVerifiedLateIsNoResendOfItself(t *testing.T) {
	h := newHomeFor(t, "")
	h.fail("d1")
	h.receive("d1", eventOf("stripe", "e1", h.now))
	h.fail()
	h.hooks[0].Verify = "stripe"
	h.receive("d2", eventOf("stripe", "e1", h.now.Add(time.Second)))
	h.expectStates("d1 accepted, d2 repeat")
}

// d2 and d3 are resends that come while d1 waits, and d4 is a copy of d1.
func TestAWithheldResendTakesThePlaceOfADeliveryThatFails(t *testing.T) {
	for _, options := range []string{"", "verify=stripe", "order=strict", "verify=stripe order=latest"} {
		for status, handed := range map[int]string{200: "d1", 400: "d1 d3", 301: "d1 d3"} {
			t.Run(fmt.Sprint(options, status), func(t *testing.T) {
				h := newHome(t)
				h.setOptions(options)
				sentAfter := func(n time.Duration) webhook.Request { return eventOf("stripe", "e1", h.now.Add(n*time.Second)) }
				for i, n := range []time.Duration{0, 1, 2, 0} {
					h.relay.add(h.seal(fmt.Sprint("d", i+1), h.now, sentAfter(n)))
				}
				h.fail("d1")
				h.mustPullOnce()
				h.answerWith(status, "d1")
				h.mustPullOnce()
				h.receive("d5", sentAfter(3))
				h.expectHanded("d1 " + handed)
			})
		}
	}
}

func TestTheResendOfADroppedEventRuns(t *testing.T) {
	h := newHomeFor(t, "stripe")
	h.answerWith(400, "d1")
	h.receive("d1", eventOf("stripe", "e1", h.now))
	log, stop := h.start(nil)
	if _, err := log.Drop(t.Context(), []string{"1"}); err != nil {
		t.Fatal(err)
	}
	stop()
	h.receive("d2", eventOf("stripe", "e1", h.now))
	h.receive("d3", eventOf("stripe", "e1", h.now.Add(time.Second)))
	h.expectStates("d1 dropped, d2 repeat, d3 accepted")
}
