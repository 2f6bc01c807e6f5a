package pull_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// deliveryOf returns the next delivery of the event e1.
func (h *home) deliveryOf(sender string, n int) delivery {
	d := h.seal(fmt.Sprint("d", n), h.now, eventOf(sender, "e1", h.now.Add(time.Duration(n)*time.Second)))
	d.Live = true
	return d
}

// receiveDeliveries has pull fetch deliveries of one event, which get these statuses.
func (h *home) receiveDeliveries(sender string, statuses ...int) {
	for _, status := range statuses {
		d := h.deliveryOf(sender, len(h.relay.ackedIDs())+1)
		h.answerWith(status, d.ID)
		h.relay.add(d)
		h.mustPullOnce()
	}
	h.fail()
}

func TestAResendEndsTheBackoff(t *testing.T) {
	for _, hook := range []string{"stripe", "stripe verify=stripe order=strict", "github", "github verify=github order=latest"} {
		for _, failure := range []error{errors.New("broken"), pull.ErrUnreachable} {
			h := newHome(t)
			sender, options, _ := strings.Cut(hook, " ")
			h.setOptions(options)
			h.handler.answer = func(pull.Delivery) (webhook.Response, error) { return webhook.Response{}, failure }
			h.relay.add(h.deliveryOf(sender, 1))
			log, stop := h.start(func(p *pull.Pull) { p.SetProbePause(time.Hour) })
			h.awaitFailing(log, 1)
			h.fail()
			h.relay.add(h.deliveryOf(sender, 2))
			h.awaitRuns(2)
			stop()
			h.expectStates("d1 accepted, d2 repeat")
			if reason := h.entry(2).Targets[0].Error; !strings.Contains(reason, "the same id") {
				t.Errorf("%s: the reason is %q, want the id", hook, reason)
			}
		}
	}
}

func TestAResendDoesNotEndRetryAfter(t *testing.T) {
	h := newSite(t, "")
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		return webhook.Response{Status: 429, Headers: [][2]string{{"Retry-After", "600"}}}, nil
	}
	h.relay.add(h.deliveryOf("github", 1))
	log, stop := h.start(nil)
	h.awaitFailing(log, 1)
	h.relay.add(h.deliveryOf("github", 2))
	h.awaitAcks(2)
	h.push("other")
	h.awaitFailing(log, 3)
	stop()
	h.expectRuns("d1 other")
}

func TestAReplayRunsOneDeliveryForEachSender(t *testing.T) {
	for _, sender := range []string{"stripe", "slack", "paddle", "standard", "svix", "gitlab", "gitlab signing", "github", "bitbucket", "shopify", "twilio"} {
		t.Run(sender, func(t *testing.T) {
			h := newHomeFor(t, strings.Fields(sender)[0])
			h.receiveDeliveries(sender, 400, 400)
			h.replay(history.Selection{Failed: true}, "")
			h.expectStates("d1 repeat, d2 accepted")
		})
	}
}

func TestAReplayKnowsTheDeliveryThatACorrectedTargetHasAccepted(t *testing.T) {
	h := newSite(t, "to=http://wrong")
	h.receiveDeliveries("github", 400)
	h.hooks[0].To = []string{"http://right"}
	h.receiveDeliveries("github", 200)
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("d1 repeat, d2 accepted")
}

func TestAReplayToAnotherProgramRunsOneDeliveryAndLeavesTheFailures(t *testing.T) {
	h := newSite(t, "")
	h.receiveDeliveries("github", 400, 400)
	h.replay(history.Selection{Failed: true}, "http://other")
	h.expectStates("d1 refused, d2 refused, d2 accepted")
}

func TestAReplayRunsNoEventThatWasAcceptedAfterItsPathWasAllowed(t *testing.T) {
	h := newHome(t)
	request := eventOf("github", "e1", h.now)
	request.URL = "https://relay.example/hooks/secret-id/orders"
	h.receive("d1", request)
	h.setOptions("paths=/orders")
	h.receive("d2", request)
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("d1 repeat, d2 accepted")
}

func TestAReplayGivesWayToAResendThatIsNotSavedYet(t *testing.T) {
	h, finish := newSite(t, ""), make(chan struct{})
	h.receiveDeliveries("github", 400)
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		<-finish
		return webhook.Response{Status: 200}, nil
	}
	h.relay.add(h.deliveryOf("github", 2))
	log, stop := h.start(nil)
	h.awaitRuns(2)
	if _, err := log.Again(t.Context(), history.Selection{Failed: true}, ""); err != nil {
		t.Error(err)
	}
	close(finish)
	stop()
	h.expectStates("d1 repeat, d2 accepted")
}

func TestAReplayRunsOneDeliveryIfAnotherHadAWrongSecret(t *testing.T) {
	h := newSite(t, "")
	h.hooks[0].Secrets = []string{"mistyped"}
	h.receiveDeliveries("github", 200)
	h.hooks[0].Secrets = []string{senderSecret}
	h.receiveDeliveries("github", 400)
	log, stop := h.start(nil)
	if _, err := log.Again(t.Context(), history.Selection{Failed: true}, ""); err != nil {
		t.Fatal(err)
	}
	h.awaitRuns(2)
	stop()
	h.expectStates("d1 repeat, d2 accepted")
}

func TestADropLetsNoResendRunThatWasWithheld(t *testing.T) {
	for _, tt := range []struct {
		sender   string
		statuses []int
		want     string
	}{
		{"github", []int{400}, "d1 dropped, d2 repeat"},
		{"stripe", []int{400, 200}, "d1 dropped, d2 accepted, d3 repeat"},
	} {
		h := newHomeFor(t, tt.sender)
		h.receiveDeliveries(tt.sender, tt.statuses...)
		log, stop := h.start(nil)
		if _, err := log.Drop(t.Context(), []string{"1"}); err != nil {
			t.Fatal(err)
		}
		stop()
		h.receiveDeliveries(tt.sender, 200)
		h.expectStates(tt.want)
	}
}

func TestAFailedReplayOfAnotherDeliveryLeavesAnEventAccepted(t *testing.T) {
	h := newHomeFor(t, "stripe")
	h.receiveDeliveries("stripe", 400, 200)
	h.answerWith(400, "d1")
	h.replay(history.Selection{IDs: []string{"d1"}}, "")
	h.receiveDeliveries("stripe", 200)
	h.expectStates("d1 refused, d2 accepted, d3 repeat")
}

// refuseAt has pull fetch a delivery of GitHub that only one target refuses.
func (h *home) refuseAt(refusing string) {
	h.relay.add(h.deliveryOf("github", len(h.relay.ackedIDs())+1))
	p, j := h.newPull(nil)
	defer j.Close()
	p.Once, p.Targets = true, func(to string) (pull.Handler, error) {
		if to != refusing {
			return &handler{}, nil
		}
		return &handler{answer: func(pull.Delivery) (webhook.Response, error) { return webhook.Response{Status: 400}, nil }}, nil
	}
	if err := p.Run(h.Context()); err != nil {
		h.Fatal(err)
	}
}

func TestAStrictReplayPassesOverADeliveryThatWouldReachAnAddedTarget(t *testing.T) {
	h := newSite(t, "order=strict to=http://old")
	h.refuseAt("http://old")
	h.hooks[0].To = []string{"http://a", "http://b"}
	h.refuseAt("http://a")
	h.replay(history.Selection{Failed: true}, "")
	h.expectRuns("d2")
}

func TestAStrictReplayPassesOverADeliveryThatIsTooOld(t *testing.T) {
	h := newSite(t, "order=strict")
	h.now = time.Now().Truncate(time.Second).Add(-2 * time.Hour)
	h.receiveDeliveries("github", 400)
	h.now = h.now.Add(2 * time.Hour)
	h.receiveDeliveries("github", 400)
	h.hooks[0].MaxAge = time.Hour
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("d1 repeat, d2 accepted")
}

func TestAFailedRerunOfAnAcceptedEventIsReplayed(t *testing.T) {
	h := newSite(t, "order=strict")
	h.receiveDeliveries("github", 400, 200)
	h.answerWith(400, "d1")
	h.replay(history.Selection{Since: h.now}, "")
	h.fail()
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("d1 accepted, d2 accepted")
}

func TestAFreshDeliveryFollowsTheStaleOneThatAReplayHasChosen(t *testing.T) {
	for _, selection := range []history.Selection{{Failed: true}, {IDs: []string{"d1"}}} {
		for status, want := range map[int]string{200: "d1 accepted, d2 repeat", 400: "d1 refused, d2 accepted"} {
			h := newHome(t)
			h.setOptions("order=strict")
			h.now = time.Now().Truncate(time.Second).Add(-time.Hour)
			h.receiveDeliveries("stripe", 400)
			h.now = h.now.Add(time.Hour)
			h.receiveDeliveries("stripe", 400)
			h.answerWith(status, "d1")
			h.replay(selection, "")
			h.expectStates(want)
		}
	}
}
