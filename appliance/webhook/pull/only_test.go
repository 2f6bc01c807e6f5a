package pull_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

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
