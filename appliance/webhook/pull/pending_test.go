package pull_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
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

// withWaiting returns a home where a1, b1, a2 and a3 wait after a try, on the paths /a and /b. Then the hook gets options.
func withWaiting(t *testing.T, options string) *home {
	h := newHome(t)
	h.setOptions("paths=/")
	ids := []string{"a1", "b1", "a2", "a3"}
	h.fail(ids...)
	for _, id := range ids {
		r := post(id)
		r.URL = "https://relay.example/hooks/secret-id/" + id[:1]
		h.relay.add(h.seal(id, h.now, r))
		h.mustPullOnce()
	}
	h.fail()
	h.handler.got = nil
	h.setOptions("paths=/ " + options)
	return h
}

func (h *home) pullOnly(tryFor time.Duration, numbers ...uint64) {
	h.Helper()
	p, j := h.newPull(h.handler)
	defer j.Close()
	p.Relay, p.Once, p.Only, p.TryFor = nil, true, numbers, tryFor
	if err := p.Run(h.Context()); err != nil {
		h.Fatal(err)
	}
}

func TestOnlyLeavesOtherEventsAsTheyAre(t *testing.T) {
	for options, want := range map[string]string{"": "a2", "to=http://other": "a2", "order=strict": "a1 a2", "order=latest": "", "if=a=b": ""} {
		t.Run(options, func(t *testing.T) {
			h := withWaiting(t, options)
			others := func() []journal.Entry {
				if options == "order=strict" {
					return []journal.Entry{h.entry(2), h.entry(4)}
				}
				return []journal.Entry{h.entry(1), h.entry(2)}
			}
			before := others()
			h.pullOnly(time.Hour, 3)
			h.expectRuns(want)
			if e := h.entry(3); e.Waits() {
				t.Errorf("the named event still waits: %+v", e)
			}
			if got := others(); !reflect.DeepEqual(got, before) {
				t.Errorf("the others are %+v, want %+v", got, before)
			}
		})
	}
}

func TestOnlyDoesNotEndTheTriesThatAnotherRunHasBegun(t *testing.T) {
	h := withWaiting(t, "order=strict")
	h.fail("a1")
	h.pullOnly(0, 3)
	h.expectRuns("a1")
	h.expectStates("a1 waiting, b1 waiting, a2 waiting, a3 waiting")
}

func TestOnlyAlsoHandsOverWhatAgainNames(t *testing.T) {
	h := withWaiting(t, "order=strict")
	log, stop := h.start(func(p *pull.Pull) { p.Relay, p.Only = nil, []uint64{2} })
	h.awaitRuns(1)
	if _, err := log.Again(h.Context(), history.Selection{IDs: []string{"3"}}, ""); err != nil {
		t.Fatal(err)
	}
	h.awaitRuns(3)
	stop()
	h.expectStates("a1 accepted, b1 accepted, a2 accepted, a3 waiting")
}

func TestTheStatusCountsAReplayBeforeItsResult(t *testing.T) {
	h := withWaiting(t, "")
	answers := make(chan int, 1)
	answers <- 200
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) { return webhook.Response{Status: <-answers}, nil }
	log, stop := h.start(func(p *pull.Pull) { p.Relay, p.Only = nil, []uint64{2} })
	defer stop()
	defer close(answers)
	eventually(t, "the first result", func() bool { return inspectStatus(h).Waiting == 3 })
	_, err := log.Again(h.Context(), history.Selection{IDs: []string{"2"}}, "")
	if got := inspectStatus(h).Waiting; err != nil || got != 4 {
		t.Errorf("%d wait, %v; want 4", got, err)
	}
}
