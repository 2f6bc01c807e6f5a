package pull_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// newGarage returns a home computer that has the relay's time, and a hook with these options.
func newGarage(t testing.TB, options string) *home {
	h := newHome(t)
	h.setOptions(options)
	h.pass(0)
	return h
}

// pass advances both clocks while pull does not run.
func (h *home) pass(d time.Duration) {
	h.now = h.now.Add(d)
	h.relay.set(func() { h.relay.clock = h.now })
}

// command returns a delivery that has waited at the relay.
func (h *home) command(id string, waited time.Duration) delivery {
	d := h.seal(id, h.now.Add(-waited), post(id))
	d.WaitedMs = new(waited.Milliseconds())
	return d
}

func TestTheHighestAgeEstimateCountsAtTheFetch(t *testing.T) {
	const unknown, young, old = -time.Second, time.Minute, time.Hour
	for name, tt := range map[string]struct {
		waited, byRelay, byHome time.Duration
		restarted               bool
		want                    string
	}{
		"all agree":                        {young, young, young, true, "accepted"},
		"this clock is ahead":              {young, young, old, false, "accepted"},
		"this clock is behind":             {young, young, -old, true, "accepted"},
		"only the wait shows it":           {old, young, young, false, "skipped"},
		"the relay was suspended":          {young, old, young, false, "skipped"},
		"the relay lost time in a reboot":  {young, young, old, true, "skipped"},
		"both went back in a reboot":       {young, -old, -old, true, "skipped"},
		"both went back to the receipt":    {old, young, young, true, "skipped"},
		"the relay got a longer TTL":       {24 * time.Hour, young, young, true, "accepted"},
		"the relay does not name the wait": {unknown, young, old, false, "skipped"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newGarage(t, "max-age=2m")
			d := h.command("d1", 0)
			d.WaitedMs, d.Restarted = new(tt.waited.Milliseconds()), tt.restarted
			h.relay.add(d)
			h.pass(tt.byRelay)
			h.now = h.now.Add(tt.byHome - tt.byRelay)
			h.mustPullOnce()
			h.expectStates("d1 " + tt.want)
			if got := h.entry(1).Targets[0].Error; tt.want == "skipped" && !strings.Contains(got, "1h0m0s old") {
				t.Errorf("the reason is %q, want the age", got)
			}
		})
	}
}

// afterPoll is a transport that calls a function once the relay has answered a poll.
type afterPoll func()

func (f afterPoll) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "/next") {
		defer f()
	}
	return http.DefaultTransport.RoundTrip(r)
}

// withClock gives a pull a clock that the test can advance while it runs.
func (h *home) withClock(p *pull.Pull) (advance func(time.Duration)) {
	var passed atomic.Int64
	p.Now = func() time.Time { return h.now.Add(time.Duration(passed.Load())) }
	return func(d time.Duration) { passed.Add(int64(d)) }
}

func TestAnEventAgesWhileTheComputerSleepsWithTheAnswerUnread(t *testing.T) {
	h := newGarage(t, "max-age=2m")
	h.relay.add(h.command("d1", 0))
	second := h.command("d2", -time.Hour) // it comes when the computer wakes, and falls asleep again
	second.WaitedMs = new(int64)
	p, j := h.newPull(h.handler)
	advance, polls := h.withClock(p), 0
	p.Relay.SetTransport(afterPoll(func() {
		polls++
		advance(time.Hour)
		h.relay.set(func() { h.relay.clock = p.Now() })
		if polls == 1 {
			h.relay.add(second)
		}
	}))
	p.Once = true
	if err := errors.Join(p.Run(t.Context()), j.Close()); err != nil {
		t.Fatal(err)
	}
	h.expectStates("d1 skipped, d2 skipped")
}

func TestAnEventAgesBehindASlowOne(t *testing.T) {
	h := newGarage(t, "max-age=2m")
	h.relay.add(h.command("d1", 0), h.command("d2", time.Minute), h.command("d3", 0))
	p, j := h.newPull(h.handler)
	advance := h.withClock(p)
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		advance(90 * time.Second)
		return webhook.Response{Status: 200}, nil
	}
	p.Once = true
	if err := errors.Join(p.Run(t.Context()), j.Close()); err != nil {
		t.Fatal(err)
	}
	h.expectStates("d1 accepted, d2 skipped, d3 accepted")
}

func TestAnEventThatItsProgramHasMadeLateIsSetAside(t *testing.T) {
	for _, failure := range []error{pull.ErrUnreachable, errors.New("broken")} {
		for _, tt := range []struct {
			before string
			passes time.Duration
			want   string
		}{
			{"max-age=2m", 30 * time.Second, "d1 accepted, d2 accepted"},
			{"max-age=2m", 90 * time.Second, "d1 aside, d2 accepted"},
			{"max-age=2m", time.Hour, "d1 aside, d2 aside"},
			{"max-age=2m", -time.Minute, "d1 aside, d2 aside"},
			{"", 90 * time.Second, "d1 aside, d2 accepted"},
		} {
			h := newGarage(t, tt.before)
			h.handler.answer = func(pull.Delivery) (webhook.Response, error) { return webhook.Response{}, failure }
			h.relay.add(h.command("d1", time.Minute), h.command("d2", 0))
			if err := h.pullOnce(); err != nil && !errors.Is(err, pull.ErrUnreachable) {
				t.Fatal(err)
			}
			h.handler.answer = nil
			h.setOptions("max-age=2m")
			h.pass(tt.passes)
			h.mustPullOnce()
			if got := h.states(); got != tt.want {
				t.Errorf("%v, %+v: got %s", failure, tt, got)
			}
		}
	}
}

func TestAnEventThatIsTooOldHoldsUpNoOther(t *testing.T) {
	h := newGarage(t, "max-age=2m order=strict")
	h.fail("d1")
	h.relay.add(h.command("d1", 2*time.Minute), h.command("d2", 0))
	p, j := h.newPull(h.handler)
	advance := h.withClock(p)
	p.Tried = func(journal.Entry) { advance(time.Second) }
	p.SetRetryPause(time.Hour)
	h.runPull(p, j)
	eventually(t, "the next event runs", func() bool { return slices.Contains(h.handler.deliveredIDs(), "d2") })
}

func TestOnlyAReplayByIDIgnoresTheAge(t *testing.T) {
	h := newGarage(t, "max-age=2m")
	h.relay.add(h.command("d1", 0))
	h.mustPullOnce()
	since := h.now
	h.pass(time.Hour)
	h.replay(history.Selection{Since: since}, "")
	h.expectStates("d1 skipped")
	h.replay(history.Selection{IDs: []string{"1"}}, "")
	h.expectStates("d1 accepted")
}

func TestAReplayThatComesTooLateLeavesTheFailure(t *testing.T) {
	h := newGarage(t, "max-age=2m")
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		fmt.Fprint(d.Stderr, "no door")
		return webhook.Response{}, errors.New("broken")
	}
	h.relay.add(h.command("d1", 0))
	h.mustPullOnce()
	h.pass(time.Hour)
	for range 2 {
		h.replay(history.Selection{Failed: true}, "")
		h.expectStates("d1 aside")
		if got := h.entry(1).Targets[0]; got.Error != "it was 1h0m0s old; the hook has max-age=2m; before that: broken" || got.Stderr != "no door" {
			t.Errorf("the log has %+v, want the age and the failure", got)
		}
	}
}

func TestAReplayByIDAlsoSavesAnEventThatWaitsForItsTurn(t *testing.T) {
	h := newGarage(t, "max-age=2m order=strict")
	h.fail("d1")
	h.relay.add(h.command("d1", 0), h.command("d2", 0))
	h.mustPullOnce()
	h.pass(time.Hour)
	h.replay(history.Selection{IDs: []string{"2"}}, "")
	h.expectStates("d1 aside, d2 accepted")
}

func TestAProgramIsLookedForBeforeItsEventIsTooOld(t *testing.T) {
	h := newGarage(t, "max-age=1s")
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		if want := h.now.Add(time.Second); !d.Expires.Equal(want) {
			t.Errorf("it expires at %v, want %v", d.Expires, want)
		}
		return webhook.Response{}, pull.ErrUnreachable
	}
	h.relay.add(h.command("d1", 0))
	p, j := h.newPull(h.handler)
	p.SetProbePause(time.Hour)
	h.runPull(p, j)
	eventually(t, "a second probe", func() bool { return len(h.handler.deliveredIDs()) > 1 })
}

func TestAnOutageIsNoProblemOnceNoEventWaits(t *testing.T) {
	h := newGarage(t, "max-age=2m")
	h.relay.add(h.command("d1", 0))
	p, j := h.newPull(h.handler)
	advance := h.withClock(p)
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		advance(time.Hour)
		return webhook.Response{}, pull.ErrUnreachable
	}
	p.Once = true
	if err := errors.Join(p.Run(t.Context()), j.Close()); err != nil || h.status.Handler != "" {
		t.Errorf("Run = %v, with the problem %q", err, h.status.Handler)
	}
	h.expectStates("d1 aside")
}
