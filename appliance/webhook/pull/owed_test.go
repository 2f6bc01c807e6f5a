package pull_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// listOwed returns the failed deliveries as doctor gets them.
func (h *home) listOwed(j *journal.Journal) (all []journal.Entry) {
	log := history.Log{Journal: j, Hooks: h.readHooks}
	for e, err := range log.List(h.Context(), history.Selection{Failed: true, Owed: true}) {
		if err != nil {
			h.Fatal(err)
		}
		all = append(all, e)
	}
	return all
}

// replayWith replays a delivery by its id a second later. It gets the status.
func (h *home) replayWith(status int, id, to string) {
	h.now = h.now.Add(time.Second)
	h.answerWith(status, id)
	h.replay(history.Selection{IDs: []string{id}}, to)
	h.fail()
}

// remove lets a delivery leave the log, unless it waits.
func (h *home) remove(j *journal.Journal, number uint64) error {
	e, err := j.Find(number)
	if err != nil {
		return err
	}
	e.Arrived = h.now.Add(-h.limits.LogAge)
	return errors.Join(j.Save(h.now, &e), j.Expire(h.now))
}

func (h *home) removeFirst() { h.useJournal(func(j *journal.Journal) error { return h.remove(j, 1) }) }

// useJournal calls use while pull is stopped.
func (h *home) useJournal(use func(*journal.Journal) error) {
	h.Helper()
	_, j := h.newPull(nil)
	defer j.Close()
	if err := use(j); err != nil {
		h.Fatal(err)
	}
}

func TestDoctorReportsWhatAReplayOfFailuresRuns(t *testing.T) {
	const day = 24 * time.Hour
	for _, tt := range []struct {
		name, owed string
		story      func(*home)
	}{
		{"only refused", "d1", func(h *home) { h.receiveDeliveries("github", 400) }},
		{"resend accepted", "", func(h *home) { h.receiveDeliveries("github", 400, 200) }},
		{"resend accepted by the default target", "", func(h *home) {
			h.receiveDeliveries("github", 400)
			h.hooks[0].To = nil
			h.receiveDeliveries("github", 200)
		}},
		{"resend accepted by a corrected second target", "", func(h *home) {
			h.hooks[0].To = []string{"http://a", "http://b"}
			h.refuseAt("http://b")
			h.hooks[0].To = []string{"http://c", "http://a"}
			h.receiveDeliveries("github", 200)
			h.replayWith(200, "d2", "http://c")
		}},
		{"only the other target has accepted a withheld delivery", "d1", func(h *home) {
			h.hooks[0].To = []string{"http://a", "http://b"}
			h.fail("d1")
			h.receive("d1", eventOf("github", "e1", h.now))
			h.receive("d2", eventOf("github", "e1", h.now))
			h.replayWith(400, "d1", "")
			h.replayWith(200, "d2", "http://b")
		}},
		{"another delivery dropped", "d1", func(h *home) {
			h.receiveDeliveries("github", 400, 400)
			h.dropStopped("d2")
		}},
		{"a withheld delivery was replayed and dropped before the refusal", "d1", func(h *home) {
			h.fail("d1", "d2")
			h.receive("d1", eventOf("github", "e1", h.now))
			h.receive("d2", eventOf("github", "e1", h.now))
			h.replay(history.Selection{IDs: []string{"d2"}}, "")
			h.dropStopped("d2")
			h.answerWith(400, "d1")
			h.mustPullOnce()
			h.expectStates("d1 refused, d2 dropped")
		}},
		{"a failed rerun was dropped", "", func(h *home) {
			h.receiveDeliveries("github", 400, 200)
			h.replayWith(400, "d2", "")
			h.dropStopped("d2")
		}},
		{"refused twice for its path, and replayed once", "", func(h *home) {
			request := eventOf("github", "e1", h.now)
			request.URL = "https://relay.example/hooks/secret-id/orders"
			h.receive("d1", request)
			h.receive("d2", request)
			h.setOptions("to=http://a paths=/orders")
			h.replayWith(200, "d2", "")
		}},
		{"the ledger keeps refused bytes", "d1", func(h *home) {
			h.setOptions("verify=stripe")
			h.answerWith(400, "d1")
			h.receive("d1", fromStripe(senderSecret, `{}`, h.now))
		}},
		{"failed rerun", "d1", func(h *home) {
			h.receiveDeliveries("github", 400, 400, 200)
			h.replayWith(400, "d1", "")
		}},
		{"failed rerun at a changed target", "d2", func(h *home) {
			h.receiveDeliveries("github", 200, 200)
			h.hooks[0].To = []string{"http://b"}
			h.replayWith(400, "d2", "")
		}},
		{"later rerun accepted", "", func(h *home) {
			h.receiveDeliveries("github", 200, 200)
			h.replayWith(400, "d2", "")
			h.replayWith(200, "d1", "")
		}},
		{"no event id, and accepted with --to by the corrected target", "", func(h *home) {
			h.answerWith(400, "d1")
			h.receive("d1", post("ring"))
			h.hooks[0].To = []string{"http://b"}
			h.replayWith(200, "d1", "http://b")
		}},
		{"the replayed delivery has left the log", "", func(h *home) {
			h.receiveDeliveries("github", 400, 400)
			h.replayWith(200, "d1", "")
			h.removeFirst()
			h.expectStates("d2 repeat")
		}},
		{"a resend was refused for its path, and the accepted delivery has left the log", "", func(h *home) {
			request := eventOf("github", "e1", h.now)
			request.URL = "https://relay.example/hooks/secret-id/orders"
			h.hooks[0].Paths = []string{"/orders"}
			h.receive("d1", request)
			h.hooks[0].Paths = nil
			h.receive("d2", request)
			h.hooks[0].Paths = []string{"/orders"}
			h.removeFirst()
			h.expectStates("d2 repeat")
		}},
		{"the accepted delivery has left the log after a failed rerun", "d2", func(h *home) {
			h.receiveDeliveries("github", 200, 200)
			h.replayWith(400, "d2", "")
			h.removeFirst()
		}},
		{"it was replayed to the corrected target, and has left the log", "", func(h *home) {
			h.receiveDeliveries("github", 400, 400)
			h.hooks[0].To = []string{"http://b"}
			h.replayWith(200, "d1", "http://b")
			h.removeFirst()
		}},
		{"the same by a replay of all failures", "", func(h *home) {
			h.setOptions("order=strict")
			h.receiveDeliveries("github", 400, 400)
			h.hooks[0].To = []string{"http://b"}
			h.answerWith(200, "d1")
			h.replay(history.Selection{Failed: true}, "http://b")
			h.removeFirst()
		}},
		{"a resend has taken over at the second target, and the third has accepted a replay", "", func(h *home) {
			h.fail("d1")
			h.receive("d1", eventOf("stripe", "e1", h.now))
			h.receive("d2", eventOf("stripe", "e1", h.now.Add(time.Second)))
			h.hooks[0].To = []string{"http://b"}
			h.answerWith(400, "d1", "d2")
			h.mustPullOnce()
			h.hooks[0].To = []string{"http://c"}
			h.receive("d3", eventOf("stripe", "e1", h.now.Add(2*time.Second)))
			h.replayWith(200, "d3", "")
		}},
		{"only the log remembers", "", func(h *home) {
			h.now, h.limits.LogAge = h.now.Add(-10*day), 30*day
			h.receiveDeliveries("github", 400, 200)
			h.useJournal(func(j *journal.Journal) error { return j.Expire(time.Now().Add(9 * day)) })
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			h := newHome(t)
			h.now = time.Now().Truncate(time.Second)
			h.setOptions("to=http://a")
			tt.story(h)
			var reported []string
			h.useJournal(func(j *journal.Journal) error {
				for _, e := range h.listOwed(j) {
					if e.Failed() {
						reported = append(reported, e.ID)
					}
				}
				return nil
			})
			before := len(h.handler.deliveredIDs())
			h.replay(history.Selection{Failed: true}, "")
			ran, want := h.handler.deliveredIDs()[before:], strings.Fields(tt.owed)
			if !slices.Equal(reported, want) || !slices.Equal(ran, want) {
				t.Errorf("doctor reports %v and the replay runs %v, want %v", reported, ran, want)
			}
		})
	}
}

// dropStopped drops a delivery while pull is stopped.
func (h *home) dropStopped(id string) {
	h.useJournal(func(j *journal.Journal) error {
		_, err := (&history.Log{Journal: j, Change: history.ChangeClosed(j)}).Drop(h.Context(), []string{id})
		return err
	})
}

func TestAnotherProgramGetsOneDeliveryIfTheTargetsPreferDifferentOnes(t *testing.T) {
	for order, want := range map[string]string{"": "d2", " order=strict": "d1"} {
		h := newSite(t, "to=http://a to=http://b"+order)
		h.receiveDeliveries("github", 200, 200)
		h.replayWith(400, "d1", "http://a")
		h.replayWith(400, "d2", "http://b")
		h.replay(history.Selection{Failed: true}, "http://other")
		h.expectRuns("d1 d1 d1 d2 " + want)
	}
}

func TestAReplayOfWhatIsOwedRunsNoEventTwice(t *testing.T) {
	for _, tt := range []struct {
		name, runs string
		story      func(*home)
	}{
		{"refused", "d1", func(h *home) { h.receiveDeliveries("github", 400) }},
		{"accepted", "", func(h *home) { h.receiveDeliveries("github", 200) }},
		{"resend accepted", "", func(h *home) { h.receiveDeliveries("github", 400, 200) }},
		{"resend accepted by the corrected target", "", func(h *home) {
			h.receiveDeliveries("github", 400)
			h.hooks[0].To = []string{"http://b"}
			h.receiveDeliveries("github", 200)
		}},
		{"one of two targets has refused", "d1", func(h *home) {
			h.hooks[0].To = []string{"http://a", "http://b"}
			h.refuseAt("http://b")
		}},
		{"failed rerun", "", func(h *home) {
			h.receiveDeliveries("github", 200)
			h.replayWith(400, "d1", "")
		}},
		{"failed rerun without an id", "", func(h *home) {
			h.receive("d1", post("ring"))
			h.replayWith(400, "d1", "")
		}},
		{"a second ring was refused", "d1", func(h *home) {
			h.receive("d0", post("ring"))
			h.answerWith(400, "d1")
			h.receive("d1", post("ring"))
		}},
		{"refused again while the hook was missing", "d1", func(h *home) {
			h.receiveDeliveries("github", 400)
			hooks := h.hooks
			h.hooks = []pull.Hook{{ID: "another-id", Name: "another"}}
			h.replayWith(400, "d1", "http://a")
			h.hooks = hooks
		}},
		{"dropped", "d1", func(h *home) {
			h.receiveDeliveries("github", 400)
			h.dropStopped("d1")
		}},
		{"dropped, and the resend accepted", "", func(h *home) {
			h.receiveDeliveries("stripe", 400)
			h.dropStopped("d1")
			h.receiveDeliveries("stripe", 200)
		}},
		{"skipped", "d1", func(h *home) {
			h.setOptions("if=never=true")
			h.receiveDeliveries("github", 200)
		}},
		{"superseded", "", func(h *home) {
			h.setOptions("order=latest")
			h.receiveDeliveries("github", 400)
			h.receive("d2", eventOf("github", "e2", h.now))
		}},
		{"a repeat of a refused delivery", "d1", func(h *home) {
			h.receiveDeliveries("github", 400, 400)
			h.replayWith(400, "d2", "")
		}},
		{"a repeat of an accepted delivery", "", func(h *home) {
			h.receiveDeliveries("github", 400, 400)
			h.replayWith(200, "d2", "")
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			h := newHome(t)
			h.now = time.Now().Truncate(time.Second)
			h.setOptions("to=http://a")
			tt.story(h)
			before := len(h.handler.deliveredIDs())
			h.replay(history.Selection{IDs: []string{"d1"}, Owed: true}, "")
			if ran := strings.Join(h.handler.deliveredIDs()[before:], " "); ran != tt.runs {
				t.Errorf("the replay runs %q, want %q", ran, tt.runs)
			}
		})
	}
}
