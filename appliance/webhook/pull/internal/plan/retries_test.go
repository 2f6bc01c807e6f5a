package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestHowLongAFailureIsRetried(t *testing.T) {
	given := func(d time.Duration) func(*Config) { return func(c *Config) { c.TryFor, c.TryURLsFor = d, 0 } }
	for _, tt := range []struct {
		name          string
		config        func(*Config)
		hook          Rules
		entry         journal.Entry
		status        int
		want, longest time.Duration // the time until the last try, and the limit of a pause
	}{
		{name: "a URL", status: 500, want: 3 * day, longest: time.Hour},
		{name: "a 504", status: 504, want: 3 * day, longest: time.Hour},
		{name: "a script", hook: Rules{Targets: []string{"/a"}}, status: 503, want: time.Hour, longest: 5 * time.Minute},
		{name: "a test", entry: journal.Entry{Trial: "token"}, status: 503, want: time.Hour, longest: 5 * time.Minute},
		{name: "a stray request", entry: journal.Entry{Method: "GET"}, status: 404, want: time.Hour, longest: 5 * time.Minute},
		{name: "a given time", config: given(time.Hour), status: 500, want: time.Hour, longest: 5 * time.Minute},
		{name: "a given time for a script", config: given(day), hook: Rules{Targets: []string{"/a"}}, status: 500, want: day, longest: time.Hour},
		{name: "no retries", config: given(0), status: 503},
		{name: "a maximum age", hook: Rules{Targets: []string{"a"}, MaxAge: time.Second / 4}, status: 503},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t, 1, tt.config)
			if tt.hook.Targets != nil {
				w.setHook("shop", tt.hook)
			}
			w.program = answering(tt.status)
			id := w.add("shop", func(a *Arrival) { a.Entry.Trial, a.Entry.Method = tt.entry.Trial, tt.entry.Method })
			w.pass(tt.want + time.Second/3)
			w.expect(id, journal.SetAside)
			longest := time.Duration(0)
			for i, r := range w.runs[1:] {
				longest = max(longest, r.began-w.runs[i].ends)
			}
			took := w.runs[len(w.runs)-1].ends - w.runs[0].ends
			if took < tt.want || longest > tt.longest || longest < tt.longest/2 {
				t.Errorf("it is tried for %v, with pauses up to %v; want %v and nearly %v", took, longest, tt.want, tt.longest)
			}
		})
	}
}

func TestAnOutageDoesNotCount(t *testing.T) {
	for _, code := range []int{0, 502, 503} {
		for _, deliveries := range []int{1, 100} {
			t.Run(fmt.Sprint(code, " for ", deliveries), func(t *testing.T) {
				w := newWorld(t, 1, func(c *Config) { c.TryFor, c.TryURLsFor = time.Minute, 0 })
				w.program = answering(500) // while it stops
				for range deliveries {
					w.add("shop")
				}
				w.pass(time.Second / 4)
				w.program = answering(code)
				w.pass(day)
				hasFailed := map[string]bool{} // while it starts
				w.program = func(try Try) Result {
					if hasFailed[try.Entry.ID] || try.Entry.ID == "101" {
						return status(200)
					}
					hasFailed[try.Entry.ID] = true
					return status(max(code, 500))
				}
				if deliveries == 100 {
					w.add("shop")
				}
				w.pass(day)
				for _, e := range w.disk.entries {
					w.expect(e.ID, journal.Accepted)
				}
			})
		}
	}
}

func TestARequestThatAlwaysGets503EndsIfItsTargetAcceptsOthers(t *testing.T) {
	for _, otherHook := range []string{"shop", "blog"} {
		w := newWorld(t, 1, nil)
		w.setHook("blog", Rules{Targets: []string{"a"}})
		w.program = func(try Try) Result {
			if try.Entry.ID == "1" {
				return status(503)
			}
			return status(200)
		}
		w.add("shop")
		for range 4 * day / (10 * time.Minute) {
			w.add(otherHook)
			w.pass(10 * time.Minute)
		}
		w.expect("1", journal.SetAside)
		if got := len(w.tries("1")); got > 200 {
			t.Errorf("it has had %d tries, want at most 200", got)
		}
	}
}

func TestATargetThatFailsForAllGetsOneRetryInEachPause(t *testing.T) {
	for _, order := range []string{"", Strict} {
		w := newWorld(t, 1, nil)
		w.setHook("shop", Rules{Targets: []string{"a"}, Order: order})
		w.program = answering(503)
		const deliveries = 200
		for i := range deliveries {
			w.add("shop", func(a *Arrival) { a.Entry.Path = fmt.Sprint("/", i) })
		}
		w.pass(4 * day)
		retried := map[string]bool{}
		for _, r := range w.runs[deliveries:] {
			retried[r.Entry.ID] = true
		}
		if retries := len(w.runs) - deliveries; retries < 96 || retries > 2*96+12 || len(retried) != retries {
			t.Errorf("order %q: %d retries of %d deliveries in 96 hours; want one or two in each, and each of another", order, retries, len(retried))
		}
		w.program, w.runs = answering(200), nil
		w.add("shop")
		w.pass(2 * time.Second)
		byNumber := func(a, b *run) int { return cmp.Compare(a.Entry.Number, b.Entry.Number) }
		if !w.IsEmpty() || !slices.IsSortedFunc(w.runs[1:], byNumber) {
			t.Errorf("order %q: after an acceptance, the runs are %q; want all in the order in which they came", order, w.story())
		}
	}
}

func TestOldFailuresDoNotHoldUpTheRetryOfANewOne(t *testing.T) {
	for method, within := range map[string]time.Duration{"GET": 3 * time.Second, "POST": time.Hour + time.Minute} {
		w := newWorld(t, 1, nil)
		w.program = answering(500)
		for range 4 * manyFailures {
			w.add("shop", func(a *Arrival) { a.Entry.Method = method })
		}
		w.pass(map[string]time.Duration{"GET": 30 * time.Minute, "POST": day}[method])
		id := w.add("shop")
		w.pass(within)
		if got := len(w.tries(id)); got < 2 {
			t.Errorf("behind failures of %s, an event has %d tries after %v, want a retry", method, got, within)
		}
	}
}

func TestOnlyAnotherDefaultTargetEndsItsPause(t *testing.T) {
	for next, want := range map[uint32]int{0: 1, 1: 1, 2: 2} {
		w := newWorld(t, 1, func(c *Config) { c.Default = 1 })
		w.setHook("shop", Rules{Targets: []string{""}})
		w.program = func(Try) Result {
			return Result{Outcome: Failed, Status: 503, Took: time.Second, RetryAfter: time.Hour}
		}
		id := w.add("shop")
		w.pass(time.Minute)
		w.config.Default = next
		w.restart(false, 0)
		w.pass(time.Minute)
		if got := len(w.tries(id)); got != want {
			t.Errorf("with the default %d after 1: %d tries, want %d", next, got, want)
		}
	}
}

func TestANewTargetDoesNotWaitForADroppedDelivery(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.program = func(Try) Result { return Result{Outcome: Failed, Took: time.Hour} }
	w.add("shop")
	w.pass(time.Second)
	w.program = answering(200)
	w.Change(w.clock, []uint64{1}, func(e *journal.Entry) { e.Targets[0].State = journal.Dropped })
	w.setHook("shop", Rules{Targets: []string{"b"}})
	id := w.add("shop")
	w.pass(time.Minute)
	w.expect(id, journal.Accepted)
}

func TestAnAcceptanceEndsPausesButNotRetryAfter(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.program = answering(500)
	plain, asked := w.add("shop"), w.add("shop")
	w.pass(day)
	w.program = func(try Try) Result {
		r := status(429)
		if try.Entry.ID == asked {
			r.RetryAfter = day
		}
		return r
	}
	for w.saved(asked).RetryAfter == 0 {
		w.pass(time.Second)
	}
	w.restart(false, 0)
	w.program = answering(200)
	w.add("shop")
	w.pass(2 * time.Second)
	w.expect(plain, journal.Accepted)
	w.pass(59 * time.Minute)
	w.expect(asked, journal.Waiting)
	w.pass(time.Minute)
	w.expect(asked, journal.Accepted)
}

func TestWhatEndsAStoredPause(t *testing.T) {
	once := func(w *world) { w.config.Once = true; w.restart(false, 0) }
	for _, tt := range []struct {
		name   string
		asked  time.Duration
		change func(*world)
		want   time.Duration // until the next try
	}{
		{"a restart", 10 * time.Minute, func(w *world) { w.restart(true, time.Minute) }, 9 * time.Minute},
		{"another hook", 10 * time.Minute, func(w *world) { w.setHook("blog", Rules{Targets: []string{"b"}}) }, 10 * time.Minute},
		{"an order", 10 * time.Minute, func(w *world) { w.setHook("shop", Rules{Targets: []string{"a"}, Order: Strict}) }, 10 * time.Minute},
		{"another target", 10 * time.Minute, func(w *world) { w.setHook("shop", Rules{Targets: []string{"b"}}) }, 0},
		{"a clock that is behind", 10 * time.Minute, func(w *world) { w.restart(false, -20*time.Minute) }, 10 * time.Minute},
		{"a clock in 1970", 10 * time.Minute, func(w *world) { w.restart(false, -60*365*day) }, 0},
		{"a replay", 10 * time.Minute, func(w *world) {
			w.Change(w.clock, []uint64{1}, func(e *journal.Entry) { e.Targets[0] = e.Targets[0].Again() })
		}, 0},
		{"a single run", 0, once, 0},
		{"a single run after Retry-After", 10 * time.Minute, once, Never},
	} {
		w := newWorld(t, 1, nil)
		w.program = func(Try) Result { return Result{Outcome: Failed, Status: 429, Took: time.Second, RetryAfter: tt.asked} }
		w.add("shop")
		w.pass(time.Second)
		w.program = answering(200)
		tt.change(w)
		w.pass(day)
		got := Never
		if len(w.runs) > 1 {
			got = w.runs[1].began - w.runs[0].ends
		}
		if got != tt.want {
			t.Errorf("%s: the next try comes after %v, want %v", tt.name, got, tt.want)
		}
	}
}

// story returns the runs as id and target, with a star for a repeat.
func (w *world) story() string {
	var all []string
	for _, r := range w.runs {
		all = append(all, r.Entry.ID+r.Target.To+map[bool]string{true: "*"}[r.Target.Marked])
	}
	return strings.Join(all, " ")
}

func TestFirstTriesGoBeforeRetriesUnlessTheOrderIsStrict(t *testing.T) {
	for order, want := range map[string]string{"": "1a 2a 3a 1a* 2a*", Strict: "1a 1a* 2a 2a* 3a"} {
		w := newWorld(t, 1, nil)
		w.setHook("shop", Rules{Targets: []string{"a"}, Order: order})
		w.program = func(try Try) Result {
			if try.Target.Tries == 0 && try.Entry.ID != "3" {
				return Result{Outcome: Failed, Took: time.Minute, MayHaveRun: true}
			}
			return status(200)
		}
		for range 3 {
			w.add("shop")
		}
		w.pass(time.Hour)
		if got := w.story(); got != want {
			t.Errorf("order %q: the runs are %q, want %q", order, got, want)
		}
	}
}

func TestAChangedTargetGetsADeliveryWhoseLastTryFailsAtTheOldOne(t *testing.T) {
	w := newWorld(t, 1, func(c *Config) { c.TryFor, c.TryURLsFor = 0, 0 })
	w.program = answering(500)
	id := w.add("shop")
	w.work()
	w.program = answering(200)
	w.setHook("shop", Rules{Targets: []string{"b"}})
	w.pass(time.Second)
	w.expect(id, journal.Accepted)
}

func TestAChangeOfItsHookWaitsForTheResultOfARunningDelivery(t *testing.T) {
	moved, a := Rules{Targets: []string{"b"}}, []string{"a"}
	for _, tt := range []struct {
		name   string
		hook   Rules
		status int
		want   string
		state  journal.State
	}{
		{"accepted at the old target", moved, 200, "1a 2b", journal.Accepted},
		{"failed there", moved, 500, "1a 1b 2b", journal.Accepted},
		{"it may have run there", moved, 504, "1a 1b* 2b", journal.Accepted},
		{"not reached there", moved, 0, "1a 1b 2b", journal.Accepted},
		{"a signature is wanted", Rules{Targets: a, Verify: "github", Order: Strict}, 200, "1a", journal.Accepted},
		{"a signature is wanted, and it fails", Rules{Targets: a, Verify: "github"}, 500, "1a", journal.SetAside},
		{"it is too old", Rules{Targets: a, MaxAge: time.Second}, 500, "1a", journal.SetAside},
		{"it is not the latest", Rules{Targets: a, Order: Latest}, 500, "1a 2a", journal.Superseded},
		{"its hook is removed", Rules{}, 200, "1a", journal.Accepted},
		{"its hook is removed, and it fails", Rules{}, 500, "1a", journal.SetAside},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.program = func(Try) Result {
				r := status(tt.status)
				r.Took = 2 * HookGrace
				return r
			}
			w.add("shop")
			w.add("shop")
			w.pass(time.Minute)
			w.program = answering(200)
			if tt.hook.Targets == nil {
				w.SetRules(w.clock, nil)
			} else {
				w.setHook("shop", tt.hook)
			}
			w.pass(time.Hour)
			w.expect("1", tt.state)
			if got := w.story(); got != tt.want {
				t.Errorf("the runs are %q, want %q", got, tt.want)
			}
		})
	}
}

// push makes an arrival a push of Bitbucket to some branches.
func push(branches ...string) func(*Arrival) {
	return func(a *Arrival) {
		var changes []string
		for _, b := range branches {
			changes = append(changes, fmt.Sprintf(`{"refId":"refs/heads/%s","toHash":%q}`, b, a.Entry.ID))
		}
		a.Request.Method, a.Request.Headers = "POST", [][2]string{{"X-Event-Key", "repo:refs_changed"}}
		a.Request.Body = fmt.Appendf(nil, `{"changes":[%s],"repository":{"id":1}}`, strings.Join(changes, ","))
	}
}

func TestAnOutdatedPushStaysOutdatedAfterTheLaterOneHasLeftTheLog(t *testing.T) {
	for _, failsFor := range []time.Duration{time.Minute, 2 * time.Hour} { // it still waits, or is set aside
		w := newWorld(t, 1, nil)
		w.setHook("shop", Rules{Targets: []string{"/a"}})
		w.program = answering(500)
		old := w.add("shop", push("main", "next"))
		w.pass(failsFor)
		w.program = answering(200)
		w.add("shop", push("main"))
		w.pass(time.Minute)
		w.disk.entries = w.disk.entries[:1]
		w.restart(false, 0)
		w.Change(w.clock, []uint64{1}, func(e *journal.Entry) { e.Targets[0] = e.Targets[0].Again() })
		w.pass(time.Minute)
		w.expect(old, journal.SetAside)
	}
}

func TestAPushThatTheOldScriptAcceptsSupersedesOneThatWouldGoToTheNew(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.setHook("shop", Rules{Targets: []string{"/a"}})
	w.program = answering(500)
	old := w.add("shop", push("main"))
	w.pass(time.Minute)
	w.program = func(Try) Result { return Result{Outcome: Accepted, Took: time.Hour} }
	w.add("shop", push("main"))
	w.pass(time.Second)
	w.setHook("shop", Rules{Targets: []string{"/b"}})
	w.pass(day)
	w.expect(old, journal.Superseded)
	if slices.ContainsFunc(w.runs, func(r *run) bool { return r.Target.To == "/b" }) {
		t.Errorf("the runs are %q, want none of the new script", w.story())
	}
}
