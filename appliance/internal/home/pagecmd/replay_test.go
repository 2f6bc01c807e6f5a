package pagecmd

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// slowProgram gives the hook site a program that answers after release is called. began is closed at its first request.
func (c *computer) slowProgram() (began <-chan struct{}, release func()) {
	first, released := make(chan struct{}), make(chan struct{})
	begin, release := sync.OnceFunc(func() { close(first) }), sync.OnceFunc(func() { close(released) })
	slow := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		begin()
		<-released
	}))
	c.Cleanup(slow.Close)
	c.Cleanup(release)
	c.writeHooks(fmt.Sprintf("site %s to=%s\nshop %s to=%s\n", idOf("site"), slow.URL, idOf("shop"), c.program))
	return first, release
}

// duringReplay returns while the program has a replay of event 1, whose hook is site. finish ends that replay.
func (c *computer) duringReplay(v visitor) (finish func()) {
	began, release := c.slowProgram()
	var g sync.WaitGroup
	g.Go(func() { v.call("POST", "events/1/replay?again=1") })
	<-began
	return func() {
		release()
		g.Wait()
	}
}

func TestAReplayWhilePullIsStoppedRemovesNothingAndRunsNoOtherEvent(t *testing.T) {
	c := newComputer(t)
	c.Setenv("HOLDMAIL_PULL_LOG_MAX", "1mb") // pull has run with a flag for more
	large := slices.Repeat([]sent{{hook: "shop", body: strings.Repeat("x", 500_000)}}, 4)
	c.save(append(large, sent{hook: "site", target: journal.Target{State: journal.Waiting}}, sent{hook: "site"})...)
	v := c.visit()
	answerOf[[]row](v, "POST", "events/6/replay?again=1")
	got := v.state("")
	if span(got) != "6-1: 6, older false" {
		t.Errorf("the log has %s, want all 6", span(got))
	}
	if c.handed.Load() != 1 || got.Events[1].Outcomes[0].State != "waits" {
		t.Errorf("the program has had %d requests, and event 5 is %+v; want 1, and that it waits", c.handed.Load(), got.Events[1])
	}
}

func TestAReplayIsNotTakenForPull(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site"})
	v := c.visit()
	finish := c.duringReplay(v)
	if got := v.state("").Pull; got.Title != "pull is not running" || !strings.Contains(got.Detail, "replay") {
		t.Errorf("during a replay: got %+v", got)
	}
	finish()
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	t.Cleanup(silent.Close)
	t.Setenv("HOLDMAIL_PULL_RELAY", silent.URL)
	c.startPull()
	if got := v.state("").Pull; got.Title != "pull is running" {
		t.Errorf("before the first report of the next pull: got %+v", got)
	}
}

func TestPullOnceWaitsForAReplayAndAWaitingPullStopsNormally(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site"})
	finish := c.duringReplay(c.visit())
	defer finish()
	c.post(sent{hook: "shop"})
	once, command := make(chan error, 1), c.pull("--once")
	go func() { once <- command.Run(t.Context()) }()
	ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond) // is longer than journal.Open waits
	defer cancel()
	if err := c.pull().Run(ctx); err != nil {
		t.Errorf("a pull that is stopped while it waits: %v", err)
	}
	finish()
	if err := <-once; err != nil || c.handed.Load() != 1 {
		t.Errorf("pull --once: got %v and %d requests, want 1", err, c.handed.Load())
	}
}

func TestAReplayedEventCountsAsRunningUntilItsResult(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site"})
	c.slowProgram()
	c.startPull()
	await(t, "the status", func() bool { _, err := os.Stat(filepath.Join(c.flags.State, settings.StatusName)); return err == nil })
	v := c.visit()
	defer c.duringReplay(v)()
	// pull may call the program before it has saved the replay.
	await(t, "the replay in the log", func() bool { return answerOf[event](v, "GET", "events/1").IsReplayed })
	if got := v.state(""); got.Pull.Detail != "Running now: 1. No event waits for a program." {
		t.Errorf("got %+v; want that the event runs", got)
	}
}

func TestAReplayForAMissingHookSaysWhyItWaits(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "gone"}, sent{hook: "site", target: journal.Target{State: journal.Waiting}})
	v := c.visit()
	answerOf[[]row](v, "POST", "events/1/replay?again=1")
	if got := answerOf[event](v, "GET", "events/1"); !strings.Contains(got.Obstacle, "hook is not in") || !strings.Contains(got.Obstacle, "hook replay 1 --to") || got.IsReplayed {
		t.Errorf("got %+v; want the reason and the remedy", got)
	}
	if got := answerOf[event](v, "GET", "events/2").Obstacle; got != "" {
		t.Errorf("an event with its hook: got %q", got)
	}
	if got := v.state("hook=gone&before=1").First; got != nil {
		t.Errorf("narrowed to that hook, the page offers %q", got)
	}
}

func TestAReplayAsksFirstIfTheProgramHasHadTheEvent(t *testing.T) {
	for _, pullRuns := range []bool{false, true} {
		t.Run(fmt.Sprint("pull runs: ", pullRuns), func(t *testing.T) {
			c := newComputer(t)
			c.save(sent{hook: "site", event: 1, target: refused()}, sent{hook: "site", event: 1})
			if pullRuns {
				c.startPull()
			}
			v := c.visit()
			want := outcome{State: "400 refused", Tries: 1, MadeUpBy: 2}
			if listed, opened := v.state("").Events[1].Outcomes[0], answerOf[event](v, "GET", "events/1").Results[0].outcome; listed != want || opened != want {
				t.Errorf("the list has %+v, and the event %+v; want %+v", listed, opened, want)
			}
			for _, path := range []string{"events/1/replay", "events/2/replay"} {
				if res, body := v.call("POST", path); res.StatusCode != http.StatusConflict || c.handed.Load() != 0 {
					t.Errorf("%s: got %s %s after %d requests, want a question and none", path, res.Status, body, c.handed.Load())
				}
			}
			answerOf[[]row](v, "POST", "events/1/replay?again=1")
			if got := c.handed.Load(); got != 1 {
				t.Errorf("the program has had %d requests, want 1", got)
			}
		})
	}
}

func TestAReplayAsksFirstIfAFailedTargetHasAcceptedAnEqualRequest(t *testing.T) {
	const oldURL = "http://127.0.0.1:9/old"
	const maxBodies = 500 // the journal compares no more
	failure := sent{hook: "site", body: "pay 7", target: refused()}
	resend := sent{hook: "site", body: "pay 7", headers: [][2]string{{"X-Request-Id", "2"}}}
	with := func(s sent, change func(*sent)) sent { change(&s); return s }
	known := with(failure, func(s *sent) { s.target.Known = true })
	for _, tt := range []struct {
		name     string
		log      []sent
		replayed int
		asks     string
	}{
		{"a later one", []sent{failure, resend}, 1, "the id 2."},
		{"an earlier one", []sent{resend, failure}, 2, "the id 1."},
		{"from before a new name", []sent{with(failure, func(s *sent) { s.hook, s.id = "old", idOf("site") }), resend}, 1, "the id 2."},
		{"at the corrected target", []sent{with(failure, func(s *sent) { s.target.To = oldURL }), resend}, 1, "the id 2."},
		{"replayed since", []sent{failure, with(resend, func(s *sent) { s.target = journal.Target{State: journal.Refused, Known: true, Chosen: true} })}, 1, "may once have accepted an equal request, with the id 2."},
		{"dropped", []sent{with(failure, func(s *sent) { s.target.State = journal.Dropped }), resend}, 1, "the id 2."},
		{"from before --repeats", []sent{resend, with(failure, func(s *sent) { s.event = 1 })}, 2, "the id 1."},
		{"among many of its size", append(slices.Repeat([]sent{with(resend, func(s *sent) { s.body = "pay 8" })}, maxBodies), failure, resend), maxBodies + 1, "has accepted an equal"},
		{"no longer in the log", []sent{with(failure, func(s *sent) { s.body = "pay 8" }), known}, 2, "no longer in the log"},
		{"refused too", []sent{failure, known}, 2, ""},
		{"another body", []sent{failure, with(resend, func(s *sent) { s.body = "pay 8" })}, 1, ""},
		{"another path", []sent{failure, with(resend, func(s *sent) { s.below = "/b" })}, 1, ""},
		{"another hook", []sent{with(failure, func(s *sent) { s.hook, s.id = "old", idOf("site") }), with(resend, func(s *sent) { s.hook = "shop" })}, 1, ""},
		{"another target", []sent{failure, with(resend, func(s *sent) { s.target = journal.Target{To: oldURL, State: journal.Accepted} })}, 1, ""},
		{"another event's id", []sent{with(failure, func(s *sent) { s.event = 1 }), with(resend, func(s *sent) { s.event = 2 })}, 1, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newComputer(t)
			c.save(tt.log...)
			res, body := c.visit().call("POST", fmt.Sprintf("events/%d/replay", tt.replayed))
			status, requests := http.StatusOK, int64(1)
			if tt.asks != "" {
				status, requests = http.StatusConflict, 0
			}
			if res.StatusCode != status || !strings.Contains(body, tt.asks) || c.handed.Load() != requests {
				t.Errorf("got %s %s after %d requests, want %d %q after %d", res.Status, body, c.handed.Load(), status, tt.asks, requests)
			}
		})
	}
}

func TestAfterAYesOnlyTheFailedTargetsGetAReplay(t *testing.T) {
	accepted, failed := journal.Accepted, journal.Refused
	for _, tt := range []struct {
		name     string
		states   [3]journal.State // at the targets a, b and c
		event    int
		pullRuns bool
		want     string
	}{
		{"equal requests", [3]journal.State{failed, accepted, failed}, 0, false, "/a /c"},
		{"one event", [3]journal.State{accepted, failed, accepted}, 1, true, "/b"},
		{"one was dropped", [3]journal.State{accepted, journal.Dropped, accepted}, 0, false, "/b"},
		{"all failed", [3]journal.State{failed, failed, failed}, 0, true, "/a /b /c"},
		{"none failed", [3]journal.State{accepted, accepted, accepted}, 0, false, "/a /b /c"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			paths := make(chan string, 9)
			program := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { paths <- r.URL.Path }))
			t.Cleanup(program.Close)
			delivery := func(states [3]journal.State) sent {
				at := func(path string, s journal.State) journal.Target {
					return journal.Target{To: program.URL + path, State: s, Tries: 1}
				}
				trial := journal.Target{To: program.URL + "/trial", State: failed, Tries: 1, Extra: true}
				return sent{hook: "site", event: tt.event, target: at("/a", states[0]), others: []journal.Target{at("/b", states[1]), at("/c", states[2]), trial}}
			}
			c := newComputer(t)
			c.writeHooks(fmt.Sprintf("site %s to=%s/a to=%[2]s/b to=%[2]s/c\n", idOf("site"), program.URL))
			c.save(delivery(tt.states), delivery([3]journal.State{accepted, accepted, accepted}))
			if tt.pullRuns {
				c.startPull()
			}
			v := c.visit()
			if res, body := v.call("POST", "events/1/replay"); res.StatusCode != http.StatusConflict {
				t.Fatalf("got %s %s, want a question", res.Status, body)
			}
			answerOf[[]row](v, "POST", "events/1/replay?again=1")
			await(t, "the results", func() bool { return !answerOf[event](v, "GET", "events/1").IsReplayed })
			var got []string
			for len(paths) > 0 {
				got = append(got, <-paths)
			}
			if slices.Sort(got); strings.Join(got, " ") != tt.want {
				t.Errorf("the replay has reached %v, want %s", got, tt.want)
			}
		})
	}
}
