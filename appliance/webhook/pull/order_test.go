package pull_test

import (
	"fmt"
	"log/slog"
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

// fail makes the handler fail for these deliveries, and accept the others.
func (h *home) fail(ids ...string) { h.answerWith(500, ids...) }

func (h *home) answerWith(status int, ids ...string) {
	h.handler.mu.Lock()
	defer h.handler.mu.Unlock()
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		if slices.Contains(ids, d.ID) {
			return webhook.Response{Status: status}, nil
		}
		return webhook.Response{Status: 200}, nil
	}
}

// expectRuns checks which deliveries the handler got. The number of superseded ones follows a plus sign.
func (h *home) expectRuns(want string) {
	h.Helper()
	h.handler.mu.Lock()
	defer h.handler.mu.Unlock()
	var got []string
	for _, d := range h.handler.got {
		got = append(got, strings.TrimSuffix(fmt.Sprint(d.ID, "+", d.Superseded), "+0"))
	}
	if strings.Join(got, " ") != want {
		h.Errorf("the handler got %q, want %q", got, want)
	}
}

func (h *home) awaitRuns(n int) {
	h.Helper()
	eventually(h, fmt.Sprint(n, " runs"), func() bool { return len(h.handler.deliveredIDs()) >= n })
}

func (h *home) awaitAcks(n int) {
	h.Helper()
	eventually(h, fmt.Sprint(n, " acknowledgements"), func() bool { return len(h.relay.ackedIDs()) >= n })
}

// start runs a pull that retries only after an hour, and returns its log. stop waits for its end.
func (h *home) start(adjust func(*pull.Pull)) (log *history.Log, stop func()) {
	p, j := h.newPull(h.handler)
	p.SetRetryPause(time.Hour)
	if adjust != nil {
		adjust(p)
	}
	cancel, wait := h.runPull(p, j)
	return &history.Log{Journal: j, Change: p.Again, Hooks: p.Hooks}, func() {
		cancel()
		if err := wait(); err != nil {
			h.Error(err)
		}
	}
}

func (h *home) awaitFailing(log *history.Log, number uint64) {
	h.Helper()
	eventually(h, "it is failing", func() bool {
		e, _ := log.Journal.Find(number)
		return e.Failing()
	})
}

func numbered(n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprint("v", i+1))
	}
	return ids
}

func TestWithoutAnOrderLaterEventsPassOneThatFails(t *testing.T) {
	h := newSite(t, "")
	h.fail("v1")
	h.push("v1", "v2")
	h.mustPullOnce()
	h.expectStates("v1 waiting, v2 accepted")
}

func TestStrictEventsWaitUntilTheEarlierOneIsSettled(t *testing.T) {
	replay := func(status int) func(*home, *history.Log) ([]uint64, error) {
		return func(h *home, log *history.Log) ([]uint64, error) {
			h.answerWith(status, "v1")
			return log.Again(h.Context(), history.Selection{Failed: true}, "")
		}
	}
	for state, settle := range map[string]func(*home, *history.Log) ([]uint64, error){
		"accepted": replay(200), "refused": replay(400), "aside": replay(301),
		"dropped": func(h *home, log *history.Log) ([]uint64, error) { return log.Drop(h.Context(), []string{"1"}) },
	} {
		t.Run(state, func(t *testing.T) {
			h := newSite(t, "order=strict")
			h.fail("v1")
			h.push("v1", "v2", "v3")
			log, stop := h.start(nil)
			h.awaitFailing(log, 1)
			h.expectRuns("v1")
			if numbers, err := settle(h, log); err != nil || !slices.Equal(numbers, []uint64{1}) {
				t.Fatalf("changed %v, %v; want only the first", numbers, err)
			}
			eventually(t, "the last one runs", func() bool { return slices.Contains(h.handler.deliveredIDs(), "v3") })
			stop()
			h.expectStates("v1 " + state + ", v2 accepted, v3 accepted")
			if got := slices.Compact(h.handler.deliveredIDs()); !slices.Equal(got, numbered(3)) || slices.ContainsFunc(h.handler.got, func(d pull.Delivery) bool { return d.Repeat }) {
				t.Errorf("the handler got %+v, want them in order, and no repeat", h.handler.got)
			}
		})
	}
}

func TestAnOrderHoldsForEachPathAndTarget(t *testing.T) {
	for order, want := range map[string]string{
		"strict": "a1 waiting, a1 accepted, b1 accepted, b1 accepted, a2 waiting, a2 accepted",
		"latest": "a1 superseded, a1 accepted, b1 accepted, b1 accepted, a2 accepted, a2 accepted",
	} {
		h := newHome(t)
		h.setOptions("paths=/ to=http://one to=http://two order=" + order)
		h.fail("a1")
		pullOnce := func() {
			p, j := h.newPull(nil)
			defer j.Close()
			p.Once = true
			p.Targets = func(to string) (pull.Handler, error) {
				return map[string]*handler{"http://one": h.handler, "http://two": {}}[to], nil
			}
			if err := p.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		h.addAt("a1", "/a")
		h.addAt("b1", "/b")
		pullOnce()
		h.addAt("a2", "//a")
		pullOnce()
		h.expectStates(want)
	}
}

func TestPullOnceSaysWhatItLeavesUntried(t *testing.T) {
	h := newSite(t, "order=strict")
	h.fail("v1")
	h.push("v1", "v2", "v3")
	p, j := h.newPull(h.handler)
	defer j.Close()
	var log strings.Builder
	p.Once, p.Log = true, slog.New(slog.NewTextHandler(&log, nil))
	if err := p.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	h.expectRuns("v1")
	if !strings.Contains(log.String(), "hook drop 1") || !strings.Contains(log.String(), "hook=app untried=2") {
		t.Errorf("the log does not name the two untried events:\n%s", &log)
	}
}

func TestNothingOvertakesAnEventThatAFullLogLeavesAtTheRelay(t *testing.T) {
	h := newHome(t)
	h.setOptions("order=strict")
	h.limits.LogBytes = 100_000
	for i, size := range []int{30_000, 30_000, 10, 30_000, 10} {
		h.relay.add(h.seal(fmt.Sprint("v", i+1), h.now, post(fmt.Sprint(i, strings.Repeat("x", size)))))
	}
	h.start(nil)
	h.awaitRuns(5)
	h.expectRuns("v1 v2 v3 v4 v5")
}

func TestABacklogStartsOneRun(t *testing.T) {
	for _, tt := range []struct {
		name     string
		logBytes int64
		live     bool
	}{
		{"many polls", 16 << 20, false},
		{"a log with room for one event", 1500, false},
		{"relays that share Redis call recent events live", 16 << 20, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newSite(t, "on=push if=ref=main order=latest")
			h.limits.LogBytes = tt.logBytes
			for i, id := range numbered(50) {
				waited := int64(i/48) * 8000 // the first three polls are full, which says enough
				d := h.seal(id, h.now, gitHubEvent(id, "push", "main"))
				d.Live, d.WaitedMs = tt.live, &waited
				h.relay.add(d)
			}
			h.relay.add(h.seal("ping", h.now, gitHubEvent("ping", "ping", "main")), h.seal("other", h.now, gitHubEvent("other", "push", "other")),
				h.seal("forged", h.now, post(`{"ref":"main"}`, [2]string{"X-Github-Event", "push"})))
			_, stop := h.start(nil)
			h.awaitAcks(53)
			h.awaitRuns(1)
			stop()
			h.expectRuns("v50+49")
		})
	}
}

func TestTheLatestEventStartsWithoutTheEndOfTheBacklog(t *testing.T) {
	for name, adjust := range map[string]func(*home, *pull.Pull){
		"the relay is down": func(h *home, _ *pull.Pull) { h.relay.down = true },
		"the relay does not answer": func(h *home, p *pull.Pull) {
			p.SetGathering(time.Millisecond)
			p.Relay.SetTransport(silence{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newSite(t, "order=latest")
			h.fail("v2")
			h.push("v1", "v2")
			h.mustPullOnce()
			_, stop := h.start(func(p *pull.Pull) { adjust(h, p) })
			h.awaitRuns(2)
			stop()
			h.expectRuns("v2+1 v2+1")
		})
	}
}

// silence is a relay that never answers.
type silence struct{}

func (silence) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestARunningProgramIsNotStoppedAndSendersGetTheirAnswers(t *testing.T) {
	for status, want := range map[int]string{200: "v1 v3+1", 500: "v1 v3+2"} {
		h := newSite(t, "order=latest")
		finish := make(chan struct{})
		h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
			if d.ID == "v1" {
				<-finish
				return webhook.Response{Status: status}, nil
			}
			return webhook.Response{Status: 201}, nil
		}
		send := func(id string) {
			d := h.seal(id, h.now, gitHubEvent(id, "push", "main"))
			d.Live = true
			h.relay.add(d)
		}
		_, stop := h.start(nil)
		send("v1")
		h.awaitRuns(1)
		send("v2")
		send("v3")
		h.awaitAcks(1)
		if got := h.relay.ackedIDs(); !slices.Equal(got, []string{"v2"}) {
			t.Errorf("acknowledged %v during the first run, want the superseded one", got)
		}
		close(finish)
		h.awaitAcks(3)
		stop()
		h.expectRuns(want)
		if _, answered := h.relay.answers["v2"]; answered || h.relay.answers["v3"].Status != 201 {
			t.Errorf("the senders got %v, want a plain 200 for v2 and 201 for v3", h.relay.answers)
		}
	}
}

func TestAnOlderEventRunsAfterANewerOneOnlyByItsID(t *testing.T) {
	for status, want := range map[int]string{500: "v1 v2+1", 400: "v1 v2", 301: "v1 v2"} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			h := newSite(t, "order=latest")
			h.answerWith(status, "v1")
			h.push("v1")
			h.mustPullOnce()
			h.push("v2")
			h.mustPullOnce()
			h.fail()
			h.receive("again", gitHubEvent("v1", "push", "main"))
			h.replay(history.Selection{Failed: true}, "")
			h.expectRuns(want)
			h.expectStates("v1 superseded, v2 accepted, again repeat")
			h.replay(history.Selection{IDs: []string{"v1"}}, "")
			h.expectRuns(want + " v1")
			h.handler.got = nil
			h.replay(history.Selection{Since: h.now}, "")
			if got := h.handler.deliveredIDs(); !slices.Equal(got, []string{"v2"}) {
				t.Errorf("a replay of all ran %v, want the newest", got)
			}
		})
	}
}

func TestARollbackThatFailsGivesWayToTheNextEvent(t *testing.T) {
	h := newSite(t, "order=latest")
	h.push("v1", "v2")
	h.mustPullOnce()
	h.fail("v1")
	h.replay(history.Selection{IDs: []string{"v1"}}, "")
	h.mustPullOnce()
	h.expectRuns("v2+1 v1 v1")
	h.push("v3")
	h.mustPullOnce()
	h.expectRuns("v2+1 v1 v1 v3+1")
}

func TestFilterAndOrderApplyWhenTheSignatureIsCheckedLater(t *testing.T) {
	for order, want := range map[string]string{"latest": "v120+119", "strict": strings.Join(numbered(120), " ")} {
		h := newSite(t, "on=push if=ref=main order="+order)
		h.hooks[0].Secrets = []string{"mistyped"}
		h.push(numbered(120)...)
		h.relay.add(h.seal("ping", h.now, gitHubEvent("ping", "ping", "main")), h.seal("other", h.now, gitHubEvent("other", "push", "other")))
		h.mustPullOnce()
		h.hooks[0].Secrets = []string{senderSecret}
		log, stop := h.start(nil)
		if _, err := log.Again(t.Context(), history.Selection{Failed: true}, ""); err != nil {
			t.Fatal(err)
		}
		eventually(t, "nothing waits", func() bool { return log.Journal.Usage().Waiting == 0 })
		stop()
		h.expectRuns(want)
	}
}

func TestAnEventWithALateSignatureDoesNotRunAfterANewerOne(t *testing.T) {
	h := newSite(t, "order=latest")
	h.hooks[0].Secrets = nil
	h.push("v1")
	h.mustPullOnce()
	h.hooks[0].Secrets = []string{senderSecret}
	h.push("v2")
	h.mustPullOnce()
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("v1 superseded, v2 accepted")
}

// The owner adds filter and order after the first deploys have gone wrong.
func TestANewOrderGoesByTheEventsThatPassTheNewFilter(t *testing.T) {
	h := newSite(t, "")
	h.fail("v1", "v3")
	h.push("v1", "v2", "v3")
	h.receive("ping", gitHubEvent("ping", "ping", "main"))
	h.fail()
	h.setOptions("verify=github on=push order=latest")
	h.mustPullOnce()
	h.expectStates("v1 superseded, v2 accepted, v3 accepted, ping accepted")
}

func TestAnEventThatWasLeftForItsAgeDoesNotRunAfterANewerOne(t *testing.T) {
	h := newSite(t, "order=latest")
	h.limits.MaxAge = day
	old := h.seal("v1", h.now.Add(-2*day), gitHubEvent("v1", "push", "main"))
	waited := (2 * day).Milliseconds()
	old.WaitedMs = &waited
	h.relay.add(old)
	h.push("v2")
	h.pullAt(h.now)
	h.limits.MaxAge = 7 * day
	h.mustPullOnce()
	h.expectStates("v2 accepted, v1 superseded")
}

func TestARelayWithAClockThatIsSetBackKeepsItsOrder(t *testing.T) {
	h := newSite(t, "order=latest")
	h.push("v1")
	h.mustPullOnce()
	h.relay.add(h.seal("v2", h.now.Add(-2*day), gitHubEvent("v2", "push", "main")))
	h.mustPullOnce()
	h.expectRuns("v1 v2")
}

func TestADroppedEventIsNoFailure(t *testing.T) {
	h := newSite(t, "")
	h.fail("v1")
	h.push("v1")
	log, stop := h.start(nil)
	h.awaitFailing(log, 1)
	if _, err := log.Drop(t.Context(), []string{"v1"}); err != nil {
		t.Fatal(err)
	}
	if s, u := inspectStatus(h), log.Journal.Usage(); s.Handler != "" || u.Failed+u.Waiting > 0 {
		t.Errorf("status %+v and usage %+v, want no problem", s, u)
	}
	stop()
	h.replay(history.Selection{Failed: true}, "")
	h.replay(history.Selection{Since: h.now}, "")
	h.expectStates("v1 dropped")
}

func TestAnEventThatIsDroppedWhileItRunsGetsNoOtherTry(t *testing.T) {
	for status, want := range map[int]string{200: "v1 accepted", 500: "v1 dropped"} {
		h := newSite(t, "")
		finish := make(chan struct{})
		h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
			<-finish
			return webhook.Response{Status: status}, nil
		}
		h.push("v1")
		log, stop := h.start(nil)
		h.awaitRuns(1)
		h.awaitAcks(1)
		_, err := log.Drop(t.Context(), []string{"1"})
		close(finish)
		if err != nil {
			t.Fatal(err)
		}
		stop()
		h.expectStates(want)
	}
}

func TestAnEventIsFailingWhileItsProgramCannotBeReached(t *testing.T) {
	h := newSite(t, "")
	var up atomic.Bool
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		if !up.Load() {
			return webhook.Response{}, pull.ErrUnreachable
		}
		return webhook.Response{Status: 200}, nil
	}
	h.push("v1")
	log, _ := h.start(func(p *pull.Pull) { p.SetProbePause(time.Hour) })
	h.awaitFailing(log, 1)
	up.Store(true)
	if _, err := log.Again(t.Context(), history.Selection{Failed: true}, ""); err != nil {
		t.Fatal(err)
	}
	h.awaitRuns(2)
}

func TestTheLogKeepsTheEndOfStandardErrorAndCountsIt(t *testing.T) {
	h := newSite(t, "")
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		if d.ID == "v2" {
			fmt.Fprint(d.Stderr, strings.Repeat("é", 50_000))
			fmt.Fprint(d.Stderr, "end\xff\n")
		}
		return webhook.Response{Status: 500}, nil
	}
	h.push("v1", "v2", "v3")
	h.mustPullOnce()
	quiet, loud := h.entry(1), h.entry(2)
	if got, want := loud.Targets[0].Stderr, strings.Repeat("é", 2045)+"end\xff\n"; got != want {
		t.Errorf("the log has %d bytes, which begin with %.10q; want %d", len(got), got, len(want))
	}
	if more := loud.LogBytes - quiet.LogBytes; more < 4095 {
		t.Errorf("it counts as %d bytes", more)
	}
	h.fail()
	h.mustPullOnce()
	if e := h.entry(2); e.Targets[0].State != journal.Accepted || e.LogBytes != quiet.LogBytes {
		t.Errorf("after a quiet try it is %+v, want it to count as %d bytes", e, quiet.LogBytes)
	}
}

// blockFirst makes the handler keep v1 until finish is called, and then answer with a status.
func (h *home) blockFirst(status int) (finish func()) {
	finished := make(chan struct{})
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		if d.ID == "v1" {
			<-finished
			return webhook.Response{Status: status}, nil
		}
		return webhook.Response{Status: 200}, nil
	}
	return func() { close(finished) }
}

// Without an order, an event whose sender waits goes to its program before it is saved.
func TestTheLogHasTheOrderOfArrivalAlsoWithoutAnOrder(t *testing.T) {
	h := newSite(t, "")
	finish := h.blockFirst(500)
	first := h.seal("v1", h.now, gitHubEvent("v1", "push", "main"))
	first.Live = true
	h.relay.add(first)
	_, stop := h.start(nil)
	h.awaitRuns(1)
	h.push("v2")
	h.awaitAcks(1)
	finish()
	h.awaitRuns(2)
	stop()
	h.setOptions("verify=github order=latest")
	h.mustPullOnce()
	h.expectStates("v1 superseded, v2 accepted")
}

func TestAnEventThatIsDroppedUntriedSupersedesNothingLater(t *testing.T) {
	h := newSite(t, "order=latest")
	finish := h.blockFirst(500)
	h.push("v1")
	log, stop := h.start(nil)
	h.awaitRuns(1)
	h.push("v2")
	h.awaitAcks(2)
	_, err := log.Drop(t.Context(), []string{"v2"})
	finish()
	if err != nil {
		t.Fatal(err)
	}
	stop()
	h.expectStates("v1 waiting, v2 dropped")
}

func TestADroppedEventThatIsSentAgainIsARepeat(t *testing.T) {
	h := newSite(t, "order=latest")
	h.answerWith(400, "v1")
	h.push("v1")
	h.mustPullOnce()
	log, stop := h.start(nil)
	if _, err := log.Drop(t.Context(), []string{"v1"}); err != nil {
		t.Fatal(err)
	}
	stop()
	h.push("v2")
	h.receive("again", gitHubEvent("v1", "push", "main"))
	h.expectStates("v1 dropped, v2 accepted, again repeat")
}

func TestANewerEventReplacesAFailingOneThatFillsTheLog(t *testing.T) {
	h := newHome(t)
	h.setOptions("order=latest")
	h.limits.LogBytes = 20_000
	h.fail("v1")
	h.relay.add(h.seal("v1", h.now, post(strings.Repeat("1", 19_000))))
	log, _ := h.start(nil)
	h.awaitFailing(log, 1)
	polls := inspect(h.relay, func() int { return h.relay.polls })
	eventually(t, "two more polls", func() bool { return inspect(h.relay, func() int { return h.relay.polls }) > polls+1 })
	h.relay.add(h.seal("challenge", h.now, post(`{"type":"url_verification"}`)), h.seal("v2", h.now, post(strings.Repeat("2", 19_000))))
	h.awaitRuns(2)
	h.expectRuns("v1 v2+1")
}

func TestAReplayThatIsWithheldLeavesTheRecordOfTheFirstRun(t *testing.T) {
	h := newSite(t, "order=latest")
	h.receive("v1", gitHubEvent("v1", "push", "main"))
	h.receive("v2", gitHubEvent("v2", "push", "main"))
	h.replay(history.Selection{Since: h.now}, "")
	if got := h.entry(1).Targets[0]; got.State != journal.Superseded || !strings.Contains(got.Error, "had accepted it") {
		t.Errorf("the first is %+v", got)
	}
}

func TestAFailureAtAnotherProgramIsReplayedThere(t *testing.T) {
	h := newSite(t, "on=push")
	h.receive("ping", gitHubEvent("ping", "ping", "main"))
	h.answerWith(400, "ping")
	h.replay(history.Selection{IDs: []string{"1"}}, "http://other.example")
	h.fail()
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("ping skipped, ping accepted")
}

// An id has the method of its request. The first request fails.
func TestAVisitIsInOrderOnlyWithItsOwnMethod(t *testing.T) {
	for _, tt := range []struct{ order, ids, want string }{
		{"latest", "POST1 GET2 GET3", "POST1 GET3+1"},
		{"latest", "GET1 GET2", "GET2+1"},
		{"latest", "POST1 GET2 PUT3", "PUT3+2"},
		{"strict", "GET1 GET2 POST3", "GET1 POST3"},
		{"strict", "POST1 GET2 PUT3", "POST1"},
	} {
		t.Run(tt.order+" "+tt.ids, func(t *testing.T) {
			h, ids := newHome(t), strings.Fields(tt.ids)
			h.setOptions("order=" + tt.order)
			h.fail(ids[0])
			for _, id := range ids {
				r := post(id)
				r.Method = id[:len(id)-1]
				h.relay.add(h.seal(id, h.now, r))
			}
			h.mustPullOnce()
			h.expectRuns(tt.want)
			if strings.HasPrefix(tt.want, ids[0]) { // the same holds after a restart
				h.mustPullOnce()
				h.expectRuns(tt.want + " " + ids[0])
			}
		})
	}
}
