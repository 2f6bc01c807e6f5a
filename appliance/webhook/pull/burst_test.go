package pull_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// repeats returns the ids of the deliveries that the handler has got as repeats, and forgets all deliveries.
func (h *handler) repeats() (ids []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, d := range h.got {
		if d.Repeat {
			ids = append(ids, d.ID)
		}
	}
	h.got = nil
	return ids
}

func TestAnOrderlyStopMarksNothing(t *testing.T) {
	h := newSite(t, "")
	h.push(numbered(20)...)
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		if d.ID == "v5" {
			return webhook.Response{}, pull.ErrUnreachable
		}
		return webhook.Response{Status: 200}, nil
	}
	if err := h.pullOnce(); !errors.Is(err, pull.ErrUnreachable) {
		t.Fatalf("got %v, want ErrUnreachable", err)
	}
	h.handler.answer = nil
	h.mustPullOnce()
	if got := h.handler.repeats(); len(got) > 0 {
		t.Errorf("%q are marked, want none", got)
	}
}

// crash leaves the journal as a process does that is killed.
func (h *home) crash() {
	h.Helper()
	j, err := journal.Open(h.journal, h.key, h.limits)
	if err != nil {
		h.Fatal(err)
	}
	crashed, err := os.ReadFile(h.journal)
	if err := errors.Join(err, j.Close(), os.WriteFile(h.journal, crashed, 0o600)); err != nil {
		h.Fatal(err)
	}
}

func TestAfterACrashWhatIsLeftAtTheRelayIsMarkedLater(t *testing.T) {
	h := newSite(t, "")
	h.crash()
	d := h.seal("v1", h.now, gitHubEvent("v1", "push", "v1"))
	d.Attempt = 2
	h.relay.add(d)
	hooks := h.hooks
	h.hooks = nil
	h.mustPullOnce()
	h.expect("", "")
	h.hooks = hooks
	h.mustPullOnce()
	if got := h.handler.repeats(); !slices.Equal(got, []string{"v1"}) {
		t.Errorf("%q are marked, want v1", got)
	}
}

func TestADeliveryStaysDueIfItIsReplayed(t *testing.T) {
	if running := (journal.Target{State: journal.Waiting, Due: true}); !running.Again().Due {
		t.Error("the delivery is no longer due, so a crash would not mark it")
	}
}

func TestAfterACrashWhatTheRelayHasHandedOutBeforeIsMarked(t *testing.T) {
	h := newSite(t, "")
	h.crash()
	if j, err := journal.Open(h.journal, h.key, h.limits); err != nil || j.Close() != nil { // as hook log does
		t.Fatal(err)
	}
	for run, want := range [][]string{{"again0", "restarted0"}, nil} {
		event := func(name string) delivery {
			id := fmt.Sprint(name, run)
			return h.seal(id, h.now, gitHubEvent(id, "push", id))
		}
		again, restarted := event("again"), event("restarted")
		again.Attempt, restarted.Restarted = 2, true
		h.relay.add(again, restarted, event("new"))
		h.mustPullOnce()
		if got := h.handler.repeats(); !slices.Equal(got, want) {
			t.Errorf("run %d after the crash: %q are marked, want %q", run+1, got, want)
		}
	}
}

func TestAfterACrashAScriptGetsAMarkOnlyForWhatWasHandedOut(t *testing.T) {
	h := newSite(t, "")
	h.crash() // the hook may have had a URL then
	again, restarted := h.seal("again", h.now, gitHubEvent("again", "push", "a")), h.seal("restarted", h.now, gitHubEvent("restarted", "push", "b"))
	again.Attempt, restarted.Restarted = 2, true
	h.relay.add(again, restarted)
	h.pullOnceWith(scripted{h.handler})
	if got := h.handler.repeats(); !slices.Equal(got, []string{"again"}) {
		t.Errorf("%q are marked, want again", got)
	}
}

func TestADeliveryWhoseProgramStoppedMeanwhileWaitsAndIsMarked(t *testing.T) {
	h := newSite(t, "")
	h.push("v1")
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		d.MayHaveRun()
		return webhook.Response{}, pull.ErrUnreachable
	}
	if err := h.pullOnce(); !errors.Is(err, pull.ErrUnreachable) {
		t.Fatalf("got %v, want ErrUnreachable", err)
	}
	if got := h.entry(1).Targets[0]; got.State != journal.Waiting || got.Tries != 0 || !got.Marked {
		t.Errorf("the log has %+v, want it waiting, marked and without a try", got)
	}
}

func TestAPollAsksForNoMoreThanTheRelayTakes(t *testing.T) {
	for announced, want := range map[string]int{"": 16, `,"maxBatch":32`: 32, `,"maxBatch":1000`: 64} {
		h := newSite(t, "")
		h.relay.set(func() { h.relay.losses = announced })
		h.mustPullOnce()
		if got := inspect(h.relay, func() int { return h.relay.asked }); got != want {
			t.Errorf("with %q in the status, pull asks for %d deliveries, want %d", announced, got, want)
		}
	}
}

func TestPullGoesOnWhenItsRelayReturnsToRelease12(t *testing.T) {
	h := newSite(t, "")
	h.relay.set(func() { h.relay.losses = `,"maxBatch":64` })
	_, stop := h.start(nil)
	eventually(h, "a poll for 64 deliveries", func() bool { return inspect(h.relay, func() int { return h.relay.asked }) == 64 })
	h.relay.set(func() { h.relay.losses, h.relay.isOld = "", true })
	eventually(h, "a poll for 16 deliveries", func() bool { return inspect(h.relay, func() int { return h.relay.asked }) == 16 })
	h.push("v1")
	h.awaitAcks(1)
	stop()
	h.expect("v1", "v1")
}
