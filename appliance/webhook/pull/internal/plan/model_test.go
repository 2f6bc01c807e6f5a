package plan

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// The model watches a Plan from outside: it knows only what the programs have seen, and what the disk has.

const (
	modelSize = 1000 - journal.RecordBytes
	modelLog  = 100 * 1000
)

// event is what the model knows of a delivery.
type event struct {
	id       string
	hook     *site
	poison   int  // the status that it always gets, or 0
	isTest   bool // it keeps the hour
	mayHave  bool // it may have run
	accepted bool
	attempts
}

// attempts are the tries of an event at the present target of its hook.
type attempts struct {
	last        *run          // the last failure, unless a later run was cut short
	asked       time.Duration // when its Retry-After ends
	isFailing   bool          // it has failed since the last acceptance
	isDisturbed bool          // a restart or a refused connection has followed the last failure
	least, most time.Duration // the bounds of the time that counts
}

// site is a hook with its program.
type site struct {
	name     string
	rules    Rules
	status   int // what the program answers; -1 stands for a timeout
	waiting  []*event
	started  time.Duration // when the run began, or the target changed
	refused  time.Duration // when it last refused a connection, if it has not answered since
	answered time.Duration // when a try last ended
	back     time.Duration // when it last answered after that
	retries  int           // how many have failed while the target has failed for all
	lastFail time.Duration // when the last of them has
}

func (s *site) to() string { return s.rules.Targets[0] }

func (s *site) failing() (n int) {
	for _, e := range s.waiting {
		if e.isFailing {
			n++
		}
	}
	return n
}

type model struct {
	*world
	random *rand.Rand
	sites  []*site
	events map[string]*event
	seen   map[string]int // counts the situations that the run has met
}

func (m *model) failf(e *event, format string, args ...any) {
	m.t.Helper()
	t := m.saved(e.id)
	m.t.Fatalf("at %v, delivery %s of %s is %s after %d tries, the last with %d, and %v of failures: %s",
		m.clock.Awake, e.id, e.hook.name, t.State, t.Tries, t.Status, t.Failing, fmt.Sprintf(format, args...))
}

func (m *model) isPatient(e *event) bool { return !e.isTest && e.hook.to()[0] != '/' }

func (m *model) limit(e *event) time.Duration {
	if m.isPatient(e) {
		return 3 * day
	}
	return time.Hour
}

func (m *model) isBusy(s *site) bool {
	return slices.ContainsFunc(m.running, func(r *run) bool { return r.Entry.Hook == s.name })
}

// begin checks the start of a try, and chooses its result.
func (m *model) begin(try Try) Result {
	e, now := m.events[try.Entry.ID], m.clock.Awake
	s := e.hook
	s.waiting = slices.DeleteFunc(s.waiting, m.isSettled)
	switch {
	case e.accepted:
		m.failf(e, "it runs after it was accepted")
	case m.isBusy(s) || try.Target.To != s.to():
		m.failf(e, "it runs beside another delivery, or at an old target")
	case e.mayHave && !try.Target.Marked:
		m.failf(e, "it may have run, and is not marked")
	case now < e.asked:
		m.failf(e, "it runs %v before the end of Retry-After", e.asked-now)
	case s.rules.Order == Strict && s.waiting[0] != e:
		m.failf(e, "it overtakes delivery %s", s.waiting[0].id)
	case s.rules.Order == "" && e.last != nil && slices.ContainsFunc(s.waiting, func(o *event) bool { return o.last == nil }):
		m.failf(e, "its retry goes before a first try")
	}
	if e.last != nil && !e.isTest && s.failing() >= manyFailures && s.refused == 0 && s.retries > 0 {
		m.seen["a retry while all fail"]++
		isLast := e.most+now-e.last.ends >= m.limit(e)
		if pause := min(time.Second<<min(s.retries-1, 20), 5*time.Minute) / 2; !isLast && now-s.lastFail < pause {
			m.failf(e, "all fail, and retry %d comes after %v", s.retries+1, now-s.lastFail)
		}
	}
	return m.resultFor(e)
}

func (m *model) resultFor(e *event) Result {
	code := e.hook.status
	if code == 200 && e.poison != 0 {
		code = e.poison
	}
	r := status(code)
	switch {
	case code == -1:
		r = Result{Outcome: Failed, Took: time.Minute, MayHaveRun: true}
	case code == 429:
		r.RetryAfter = time.Duration(m.random.IntN(120)) * time.Minute
	case code != 0:
		r.Took += time.Duration(m.random.Int64N(int64(20 * time.Second)))
	}
	return r
}

// end notes the result of a try.
func (m *model) end(r *run) {
	e, now := m.events[r.Entry.ID], m.clock.Awake
	s := e.hook
	e.mayHave, s.answered = e.mayHave || r.MayHaveRun, now
	e.accepted = r.Outcome == Accepted
	switch {
	case r.Target.To != s.to():
		m.seen["a result at an old target"]++
		e.attempts = attempts{}
		return
	case r.Outcome == Stopped:
		return
	case r.Outcome == Interrupted:
		e.last, e.isFailing = nil, false
		return
	case r.Outcome == Unreachable:
		s.refused = now
		for _, other := range s.waiting {
			other.isDisturbed = true
		}
		return
	case s.refused != 0:
		s.refused, s.back = 0, now
	}
	if !e.accepted {
		m.fail(e, r)
		return
	}
	if s.failing() >= manyFailures {
		m.seen["an acceptance after all have failed"]++
	}
	for _, other := range s.waiting {
		other.isFailing = false
	}
}

// fail notes a failure, and the time that may count for it.
func (m *model) fail(e *event, r *run) {
	s, now := e.hook, m.clock.Awake
	isUnavailable := func(r *run) bool { return m.isPatient(e) && (r.Status == 502 || r.Status == 503) }
	switch {
	case e.last == nil:
	case !isUnavailable(e.last) && !isUnavailable(r):
		e.most += now - max(e.last.ends, s.back)
		if !e.isDisturbed {
			e.least += now - e.last.ends
		}
	case !e.isFailing || s.started > e.last.ends: // a new run does not know what was accepted before it
		e.most += now - max(e.last.ends, s.back)
	}
	if s.failing() < manyFailures {
		s.retries = 0
	} else if e.last != nil && !e.isTest && e.most < m.limit(e) {
		s.retries, s.lastFail = s.retries+1, now
	}
	e.last, e.isFailing, e.isDisturbed, e.asked = r, !e.isTest, false, now+min(r.RetryAfter, time.Hour)
}

// check compares the disk with the model, and looks for deliveries that should be running.
func (m *model) check() {
	for _, s := range m.sites {
		s.waiting = slices.DeleteFunc(s.waiting, m.isSettled)
		if s.failing() < manyFailures {
			s.retries = 0
		}
		if !m.isBusy(s) && len(s.waiting) > 0 {
			m.checkIdle(s)
		}
	}
	if free := m.free(); free < modelLog>>len(m.sites) {
		m.t.Fatalf("at %v, stuck hooks leave %d bytes", m.clock.Awake, free)
	}
}

func (m *model) isSettled(e *event) bool {
	t := m.saved(e.id)
	switch {
	case e.accepted != (t.State == journal.Accepted):
		m.failf(e, "it was accepted: %v", e.accepted)
	case t.State == journal.Waiting && e.least >= m.limit(e):
		m.failf(e, "it waits after %v of failures", e.least)
	case t.State == journal.SetAside && e.most < m.limit(e) && t.CutShort < maxCutShort:
		m.failf(e, "it is set aside after %v of failures", e.most)
	case t.State == journal.SetAside:
		m.seen[fmt.Sprint("set aside after ", m.limit(e))]++
	}
	return t.State != journal.Waiting
}

// checkIdle checks a hook whose deliveries wait while its program is idle.
func (m *model) checkIdle(s *site) {
	now, latest := m.clock.Awake, s.started
	for i, e := range s.waiting {
		if s.rules.Order == Strict && i > 0 {
			break
		}
		isProbed := s.refused != 0 && now-s.refused <= 8*time.Second
		if e.last == nil && !isProbed {
			m.failf(e, "it waits for a first try")
		}
		if e.last == nil || isProbed {
			return
		}
		latest = max(latest, e.last.ends)
		if pause := now - max(e.last.ends, s.started); pause > time.Hour && s.failing() < manyFailures {
			m.failf(e, "its pause has lasted %v", pause)
		}
	}
	if pause := now - max(latest, s.answered); pause > time.Hour {
		m.failf(s.waiting[0], "its hook has had no try for %v", pause)
	}
}

func (m *model) free() int64 {
	free := int64(modelLog)
	for _, s := range m.sites {
		free -= int64(len(s.waiting)) * (modelSize + journal.RecordBytes)
	}
	return free
}

// send offers some events to a hook.
func (m *model) send(s *site, n int) {
	for range n {
		if !m.HasRoom(s.name, modelSize, m.free()) {
			m.seen["a hook without room"]++
			return
		}
		e := &event{hook: s, isTest: m.random.IntN(20) == 0}
		if m.random.IntN(30) == 0 {
			e.poison = []int{500, 503, -1}[m.random.IntN(3)]
		}
		e.id = m.add(s.name, func(a *Arrival) {
			a.Entry.Sealed = make([]byte, modelSize)
			if e.isTest {
				a.Entry.Trial = "token"
			}
		})
		m.events[e.id], s.waiting = e, append(s.waiting, e)
		m.commit()
	}
}

// move gives a hook a new target.
func (m *model) move(s *site) {
	s.rules.Targets = []string{s.to() + "+"}
	s.started, s.refused, s.back = m.clock.Awake, 0, 0
	for _, e := range s.waiting {
		e.attempts = attempts{}
	}
	m.setHook(s.name, s.rules)
}

// reboot restarts the run, perhaps with a wrong clock.
func (m *model) reboot() {
	kill, jump := m.random.IntN(2) == 0, []time.Duration{0, 0, -20 * time.Minute, -365 * day, day}[m.random.IntN(5)]
	for _, r := range m.running {
		e := m.events[r.Entry.ID]
		if kill && r.Outcome != Unreachable {
			m.seen["a kill during a try"]++
			e.mayHave = true
			if r.Target.To[0] == '/' {
				e.last = nil
			}
		}
	}
	m.restart(kill, jump)
	for _, s := range m.sites {
		s.started, s.refused, s.retries = m.clock.Awake, 0, 0
		for _, e := range s.waiting {
			e.isDisturbed, e.isFailing = true, e.last != nil && !e.isTest
			if jump != 0 {
				e.asked = 0
			}
		}
	}
}

// act does something at random, and lets time pass.
func (m *model) act() {
	s := m.sites[m.random.IntN(len(m.sites))]
	switch n := m.random.IntN(100); {
	case n < 45:
		m.send(s, 1)
	case n < 60:
		m.send(s, m.random.IntN(40))
	case n < 75:
		s.status = []int{200, 200, 200, 200, 0, 502, 503, 503, 500, 504, 429, -1}[m.random.IntN(12)]
	case n < 80:
		m.move(s)
	case n < 90:
		m.setHook("other", Rules{Targets: []string{"other"}})
	default:
		m.reboot()
	}
	longest := []time.Duration{10 * time.Second, 10 * time.Second, time.Hour, 12 * time.Hour}[m.random.IntN(4)]
	if slices.ContainsFunc(m.sites, func(s *site) bool { return s.status == 0 }) {
		longest = min(longest, 5*time.Minute) // days of probes would make the test slow
	}
	m.pass(time.Duration(m.random.Int64N(int64(longest))))
}

func TestThePlanKeepsItsRulesForWeeks(t *testing.T) {
	first, _ := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64)
	seen := map[string]int{}
	for seed := first; seed < first+4; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &model{world: newWorld(t, seed, nil), random: rand.New(rand.NewPCG(seed, 2)), events: map[string]*event{}, seen: seen}
			m.program, m.ended, m.rested = m.begin, m.end, m.check
			for i, r := range []Rules{{Targets: []string{"a"}}, {Targets: []string{"b"}, Order: Strict}, {Targets: []string{"/c"}}} {
				m.sites = append(m.sites, &site{name: fmt.Sprint("hook", i), rules: r, status: 200})
				m.setHook(m.sites[i].name, r)
			}
			for m.clock.Awake < 21*day {
				m.act()
				m.runs = nil
			}
			for _, s := range m.sites {
				s.status = 200
				for _, e := range s.waiting {
					e.poison = 0
				}
			}
			m.pass(3 * time.Hour)
			if !m.IsEmpty() || len(m.acknowledged) != len(m.events) {
				t.Errorf("%d of %d deliveries are acknowledged, and %d wait for programs that work", len(m.acknowledged), len(m.events), len(m.pending))
			}
		})
	}
	for _, situation := range []string{
		"a retry while all fail", "an acceptance after all have failed", "a result at an old target", "a kill during a try",
		"a hook without room", "set aside after 1h0m0s", "set aside after 72h0m0s",
	} {
		if seen[situation] == 0 {
			t.Errorf("no run has met %s", situation)
		}
	}
	t.Log(seen)
}
