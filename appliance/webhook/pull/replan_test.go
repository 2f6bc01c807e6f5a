package pull_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// runAt gives the hook these targets, and runs pull after a replay of s to the target to, unless s is nil. The targets in
// statuses answer with that status, and the others accept. It returns the targets that got a delivery, sorted.
func (h *home) runAt(targets string, statuses map[string]int, s *history.Selection, to string) string {
	h.Helper()
	h.hooks[0].To = strings.Fields(targets)
	p, j := h.newPull(nil)
	defer j.Close()
	if s != nil {
		if _, err := (&history.Log{Journal: j, Change: history.ChangeClosed(j), Hooks: h.readHooks}).Again(h.Context(), *s, to); err != nil {
			h.Fatal(err)
		}
	}
	var got []string
	p.Once, p.Serial, p.Targets = true, true, func(to string) (pull.Handler, error) {
		return &handler{answer: func(pull.Delivery) (webhook.Response, error) {
			got = append(got, to)
			return webhook.Response{Status: cmp.Or(statuses[to], 200)}, nil
		}}, nil
	}
	if err := p.Run(h.Context()); err != nil {
		h.Fatal(err)
	}
	slices.Sort(got)
	return strings.Join(got, " ")
}

func TestAfterSeveralTargetsHaveChangedOnlyTheNamedOneGetsAFailure(t *testing.T) {
	failed := &history.Selection{Failed: true}
	for _, r := range []webhook.Request{post("ring"), gitHubEvent("e1", "push", "main")} {
		for _, status := range []int{400, 500} {
			for _, now := range []string{"a2 b2", "b2 a2", "b2", "a2 b2 c"} {
				h := newHome(t)
				h.relay.add(h.seal("d1", h.now, r))
				h.runAt("a b", map[string]int{"b": status}, nil, "")
				if got := h.runAt(now, nil, nil, "") + h.runAt(now, nil, failed, ""); got != "" {
					t.Errorf("%s, %d, now %q: %q got the event, want none", r.Body, status, now, got)
				}
				if got := h.entry(1).Targets[1]; !got.Failed() || !strings.Contains(got.Error, "hook replay 1 --to") {
					t.Errorf("%s, %d, now %q: the log has %+v, want a failure that asks for --to", r.Body, status, now, got)
				}
				if got := h.runAt(now, nil, failed, "b2") + h.runAt(now, nil, failed, "b2") + h.runAt(now, nil, failed, ""); got != "b2" {
					t.Errorf("%s, %d, now %q: %q got the event, want b2 once", r.Body, status, now, got)
				}
				if e := h.entry(1); e.Failed() {
					t.Errorf("%s, %d, now %q: the log still has a failure: %+v", r.Body, status, now, e.Targets)
				}
			}
		}
	}
}

func TestAFailureGoesToTheNewTargetsIfNoneOfThemCanHaveHadIt(t *testing.T) {
	for _, tt := range []struct {
		statuses  map[string]int
		now, want string
	}{
		{map[string]int{"b": 400}, "a b2", "b2"},
		{map[string]int{"b": 400}, "a2 b", "b"},
		{map[string]int{"a": 400, "b": 400}, "a2 b2", "a2 b2"},
	} {
		h := newSite(t, "")
		h.push("d1")
		h.runAt("a b", tt.statuses, nil, "")
		if got := h.runAt(tt.now, nil, &history.Selection{Failed: true}, ""); got != tt.want {
			t.Errorf("after %v, with the targets %q, %q got the event; want %q", tt.statuses, tt.now, got, tt.want)
		}
	}
}

func TestAReplayOfFailuresLeavesOutTheNamedProgramIfItHasAccepted(t *testing.T) {
	h := newSite(t, "")
	h.push("d1")
	h.runAt("a b", map[string]int{"b": 400}, nil, "")
	if got := h.runAt("a b", nil, &history.Selection{Failed: true}, "a"); got != "" {
		t.Errorf("%q got the event, want none", got)
	}
}

func TestAReplayOfFailuresLeavesOutANewTargetThatHasAcceptedAResend(t *testing.T) {
	h := newSite(t, "")
	h.relay.add(h.deliveryOf("github", 1))
	h.runAt("a", map[string]int{"a": 400}, nil, "")
	h.relay.add(h.deliveryOf("github", 2))
	h.runAt("b c", map[string]int{"b": 400}, nil, "")
	h.dropStopped("d2")
	if got := h.runAt("b c", nil, &history.Selection{Failed: true}, ""); got != "b" {
		t.Errorf("%q got the event, want b", got)
	}
}
