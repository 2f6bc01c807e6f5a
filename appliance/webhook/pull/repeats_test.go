package pull_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestWhichRequestsAreOneEventWithRepeatsWithhold(t *testing.T) {
	const body = `{"id":"e1"}`
	at := func(method, below string) webhook.Request {
		return webhook.Request{Method: method, URL: "https://relay.example/hooks/secret-id" + below, Body: []byte(body)}
	}
	var many [][2]string
	for i := range 2 * journal.MaxDigests {
		many = append(many, [2]string{fmt.Sprintf("X-%d-Request-Id", i), "1"})
	}
	for name, tt := range map[string]struct {
		first, second webhook.Request
		handed        string
	}{
		"a copy":              {post(body), post(body), "d1"},
		"another signature":   {post(body, [2]string{"X-Signature", "1"}), post(body, [2]string{"X-Signature", "2"}), "d1"},
		"another key":         {post(body, [2]string{"Idempotency-Key", "1"}), post(body, [2]string{"Idempotency-Key", "2"}), "d1"},
		"Stripe's and none":   {post(body, [2]string{"Stripe-Signature", "1"}), post(body), "d1"},
		"none and Stripe's":   {post(body), post(body, [2]string{"Stripe-Signature", "1"}), "d1"},
		"many ids":            {post(body, many...), post(body), "d1"},
		"a forged test":       {post(body), post(body, [2]string{"Holdmail-Test", "a.b"}), "d1"},
		"an escaped path":     {at("POST", "/a"), at("POST", "/%61"), "d1"},
		"another body":        {post(body), post(body + " "), "d1 d2"},
		"another method":      {at("POST", "/a"), at("PUT", "/a"), "d1 d2"},
		"another path":        {at("POST", "/a"), at("POST", "/b"), "d1 d2"},
		"another query":       {at("POST", "/a?1"), at("POST", "/a?2"), "d1 d2"},
		"no body":             {post(""), post(""), "d1 d2*"},
		"Stripe's id differs": {post(body, [2]string{"Stripe-Signature", "1"}), post(body+" ", [2]string{"Stripe-Signature", "2"}), "d1"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHome(t)
			h.setOptions("repeats=withhold paths=/")
			h.receive("d1", tt.first)
			h.receive("d2", tt.second)
			h.expectHanded(tt.handed)
		})
	}
}

// eachWithholdingHook runs a test for each kind of verify=. equal returns the nth request of one event.
func eachWithholdingHook(t *testing.T, test func(h *home, equal func(n int) webhook.Request)) {
	for _, tt := range []struct{ verify, sender string }{
		{"", ""}, {"token", ""}, {"hmac:X-Hub-Signature-256", "github"}, {"paddle", "paddle"},
		{"", "github"}, {"github", "github"}, {"", "standard"}, {"standard", "standard"}, {"", "stripe"}, {"stripe", "stripe"},
	} {
		t.Run(tt.verify+" "+tt.sender, func(t *testing.T) {
			h := newHomeFor(t, tt.verify)
			h.hooks[0].Repeats = "withhold"
			test(h, func(n int) webhook.Request {
				switch tt.sender {
				case "":
					return post("{}", [2]string{"Authorization", senderSecret})
				case "github":
					return eventOf(tt.sender, fmt.Sprint("e", n), h.now)
				}
				return eventOf(tt.sender, "e1", h.now.Add(time.Duration(n)*time.Second))
			})
		})
	}
}

func TestAnEqualRequestRunsUntilTheProgramHasAcceptedOne(t *testing.T) {
	eachWithholdingHook(t, func(h *home, equal func(int) webhook.Request) {
		h.answerWith(400, "d1")
		h.receive("d1", equal(1))
		log, stop := h.start(nil)
		if _, err := log.Drop(t.Context(), []string{"1"}); err != nil {
			h.Fatal(err)
		}
		stop()
		h.answerWith(400, "d2")
		for n := 2; n <= 4; n++ {
			h.receive(fmt.Sprint("d", n), equal(n))
		}
		h.expectStates("d1 dropped, d2 refused, d3 accepted, d4 repeat")
		h.replay(history.Selection{Failed: true}, "")
		h.expectStates("d1 dropped, d2 repeat, d3 accepted, d4 repeat")
	})
}

func TestAnEqualRequestTakesThePlaceOfOneThatFails(t *testing.T) {
	eachWithholdingHook(t, func(h *home, equal func(int) webhook.Request) {
		h.fail("d1")
		h.receive("d1", equal(1))
		h.receive("d2", equal(2))
		h.expectStates("d1 waiting, d2 repeat")
		h.answerWith(400, "d1")
		h.mustPullOnce()
		h.expectStates("d1 refused, d2 accepted")
	})
}

func TestAnEqualRequestRunsAfterOneThatWasSkipped(t *testing.T) {
	eachWithholdingHook(t, func(h *home, equal func(int) webhook.Request) {
		h.hooks[0].If = []string{"a=b"}
		h.receive("d1", equal(1))
		h.hooks[0].If = nil
		h.receive("d2", equal(2))
		h.expectStates("d1 skipped, d2 accepted")
	})
}

func TestEqualRequestsThatAreVerifiedLateRunOnce(t *testing.T) {
	h := newHomeFor(t, "github")
	h.hooks[0].Repeats, h.hooks[0].Secrets = "withhold", []string{"mistyped"}
	h.receive("d1", eventOf("github", "e1", h.now))
	h.receive("d2", eventOf("github", "e2", h.now))
	h.hooks[0].Secrets = []string{senderSecret}
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("d1 accepted, d2 repeat")
}

func TestEqualRequestsToARefusedPathAreOneEvent(t *testing.T) {
	h, r := newHome(t), post("{}")
	r.URL = "https://relay.example/hooks/secret-id/orders"
	h.setOptions("repeats=withhold")
	h.receive("d1", r)
	h.hooks[0].Paths = []string{"/orders"}
	h.receive("d2", r)
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("d1 repeat, d2 accepted")
}

func TestATestRunsAndWithholdsNoEqualRequest(t *testing.T) {
	eachWithholdingHook(t, func(h *home, equal func(int) webhook.Request) {
		h.now = time.Now().Truncate(time.Second) // a test event has the real time
		for i, isReal := range []bool{false, false, true, false} {
			r, _, err := h.postTrial("", equal(1).Body)
			if err != nil {
				h.Fatal(err)
			}
			if r.URL = equal(1).URL; isReal {
				r = equal(1)
			}
			h.receive(fmt.Sprint("d", i+1), r)
		}
		h.expectHanded("d1 d2 d3 d4")
	})
}

func TestRepeatsWithholdHoldsWhileTheHookHasIt(t *testing.T) {
	h := newHome(t)
	for i, step := range []struct{ repeats, body string }{{"", "a"}, {"withhold", "a"}, {"withhold", "a"}, {"withhold", "b"}, {"", "b"}} {
		h.hooks[0].Repeats = step.repeats
		h.receive(fmt.Sprint("d", i+1), post(step.body))
	}
	h.expectHanded("d1 d2* d4 d5*")
}

func TestTheIDOfAnEventStillCountsAfterAChangeOfRepeats(t *testing.T) {
	for _, sender := range []string{"standard", "github", "bitbucket"} {
		for before, after := range map[string]string{"": "withhold", "withhold": ""} {
			h := newHomeFor(t, sender)
			h.hooks[0].Repeats = before
			h.receive("d1", eventOf(sender, "e1", h.now))
			h.hooks[0].Repeats = after
			h.receive("d2", eventOf(sender, "e1", h.now.Add(time.Second)))
			h.expectHanded("d1")
		}
	}
}

// In a story, each letter is a sender's id of equal requests, which the program accepts (+), refuses (-) or fails (!). "on" and
// "off" change the option. At the end, the program refuses what waits, and the owner replays the failures.
func TestFailuresFromBeforeAChangeOfRepeats(t *testing.T) {
	for story, want := range map[string]string{
		"A- on A+":           "d1 repeat, d2 accepted",
		"A- on A- A+":        "d1 repeat, d2 repeat, d3 accepted",
		"A- on A-":           "d1 repeat, d2 accepted",
		"A- on A+ B+":        "d1 repeat, d2 accepted, d3 repeat",
		"A- on B+":           "d1 accepted, d2 accepted",
		"A- on A- B+":        "d1 repeat, d2 accepted, d3 accepted",
		"A! on A+":           "d1 repeat, d2 accepted",
		"A- on A! B+":        "d1 repeat, d2 accepted, d3 accepted",
		"on A! off A+":       "d1 accepted, d2 accepted",
		"on A- B+ off A-":    "d1 repeat, d2 accepted, d3 accepted",
		"on A- B+ off on C+": "d1 repeat, d2 accepted, d3 repeat",
	} {
		senders := []string{"standard"}
		if !strings.Contains(story, "!") { // only a resend that is signed anew takes the place of what waits
			senders = append(senders, "github")
		}
		for _, sender := range senders {
			for _, verify := range []string{"", sender} {
				t.Run(story+" "+sender+" "+verify, func(t *testing.T) {
					h := newHomeFor(t, verify)
					h.tellStory(sender, story)
					h.expectStates(want)
				})
			}
		}
	}
}

func (h *home) tellStory(sender, story string) {
	var ids, waiting []string
	for step := range strings.FieldsSeq(story) {
		if repeats, isChange := map[string]string{"on": "withhold", "off": ""}[step]; isChange {
			h.hooks[0].Repeats = repeats
			continue
		}
		id := fmt.Sprint("d", len(ids)+1)
		ids = append(ids, id)
		switch step[1] {
		case '-':
			h.answerWith(400, id)
		case '!':
			waiting = append(waiting, id)
			fallthrough
		default:
			h.fail(waiting...)
		}
		h.now = h.now.Add(time.Second)
		h.receive(id, eventOf(sender, step[:1], h.now))
	}
	h.answerWith(400, waiting...)
	h.mustPullOnce()
	h.fail()
	h.replay(history.Selection{Failed: true}, "")
}
