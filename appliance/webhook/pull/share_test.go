package pull_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// sealOther is like seal for a second hook, which it adds to the hooks.
func (h *home) sealOther(id, body string) delivery {
	h.Helper()
	h.hooks = append(h.hooks, pull.Hook{ID: "other-id", Name: "other"})
	r := post(body)
	r.URL = "https://relay.example/hooks/other-id"
	d := h.seal(id, h.now, r)
	d.Hook = hookHash("other-id")
	return d
}

// failFirst makes the handler fail for the first hook.
func (h *home) failFirst() {
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		if d.Hook.Name == "other" {
			return webhook.Response{Status: 200}, nil
		}
		return webhook.Response{Status: 503}, nil
	}
}

// A sender can put into the headers what it does not put into the body.
func TestLargeHeadersOfOneHookLeaveRoomForOthers(t *testing.T) {
	h := newHome(t)
	h.limits.LogBytes = 1 << 20
	h.failFirst()
	for i := range 40 {
		h.relay.add(h.seal(fmt.Sprint("d", i), h.now, post("", [2]string{"X-Long", strings.Repeat("x", 50_000)})))
	}
	h.relay.add(h.sealOther("other", strings.Repeat("x", 60_000)))
	if err := h.pullOnce(); !errors.Is(err, journal.ErrLogFull) {
		t.Errorf("%v, want ErrLogFull, since some deliveries are left at the relay", err)
	}
	if got := strings.Join(h.handler.deliveredIDs(), " "); !strings.Contains(got, "other") {
		t.Errorf("the handler got only %s", got)
	}
}

func TestDeliveriesThatStayAtTheRelayDelayNoOthers(t *testing.T) {
	h := newHome(t)
	for i := range 40 { // more than one poll returns
		h.relay.add(h.seal(fmt.Sprint("d", i), h.now.Add(-10*day), post("x")))
	}
	h.relay.add(h.seal("good", h.now, post("x")))
	p, j := h.newPull(h.handler)
	p.LongPollPauses()
	stop, wait := h.runPull(p, j)
	eventually(t, "the last one arrives", func() bool { return strings.Join(h.handler.deliveredIDs(), " ") == "good" })
	stop()
	if err := wait(); err != nil {
		t.Error(err)
	}
}

func TestDeliveryStopsWaitingForATargetThatWasRemoved(t *testing.T) {
	h := newHome(t)
	h.hooks[0].To = []string{"http://one.example", "http://two.example"}
	ok := &handler{}
	p, j := h.newPull(nil)
	p.Once = true
	p.Targets = func(to string) (pull.Handler, error) {
		if to == "http://two.example" {
			return &handler{answer: func(pull.Delivery) (webhook.Response, error) { return webhook.Response{Status: 503}, nil }}, nil
		}
		return ok, nil
	}
	h.relay.add(h.seal("d1", h.now, post("x")))
	if err := errors.Join(p.Run(t.Context()), j.Close()); err != nil {
		t.Fatal(err)
	}
	h.hooks = []pull.Hook{{ID: "secret-id", Name: "app", To: []string{"http://one.example"}}}
	h.mustPullOnce()
	if got := h.states(); got != "d1 accepted" {
		t.Errorf("%s, want d1 accepted", got)
	}
}
