package journal_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// overfill saves twice as many bytes as the log holds, in deliveries that change has adjusted.
func (f *fixture) overfill(state journal.State, change func(*journal.Entry)) {
	f.Helper()
	for i := range 8 {
		e := tried(fmt.Sprint("flood", i), 0, state)
		e.Sealed = make([]byte, f.limits.LogBytes/4)
		change(e)
		check(f, f.Save(start(), e))
	}
}

// withoutFlood returns the ids in the log that are not from overfill.
func (f *fixture) withoutFlood() string {
	rest, _, _ := strings.Cut(ids(f, f.Oldest()), "flood")
	return strings.TrimSpace(rest)
}

func TestAnOwedFailureOutlastsWhatIsOwedToNobody(t *testing.T) {
	for name, tt := range map[string]struct {
		state  journal.State
		change func(*journal.Entry)
	}{
		"accepted":         {journal.Accepted, func(*journal.Entry) {}},
		"at another hook":  {journal.Accepted, func(e *journal.Entry) { e.HookHash = "other" }},
		"wrong signatures": {journal.SetAside, func(e *journal.Entry) { e.Unverified = true }},
		"tests":            {journal.Refused, func(e *journal.Entry) { e.Trial = "token" }},
		"visits":           {journal.Refused, func(e *journal.Entry) { e.Method = "GET" }},
		"wrong paths":      {journal.Refused, func(e *journal.Entry) { e.Targets[0].Tries = 0 }},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			large := tried("large", 0, journal.Accepted, journal.SetAside)
			large.Sealed = make([]byte, f.limits.LogBytes*6/10) // this is more than the share of its hook
			check(t, f.Save(start(), large))
			f.restart()
			check(t, f.Save(start(), tried("small", 1, journal.Refused)))
			f.overfill(tt.state, tt.change)
			if got := f.withoutFlood(); got != "large small" {
				t.Errorf("the log has %q, want both failures", got)
			}
		})
	}
}

func TestAnAcceptedEventLeavesTogetherWithItsFailures(t *testing.T) {
	for _, to := range []string{target(0), "http://mistyped"} {
		f := newFixture(t)
		madeUp := tried("made-up", 1, journal.Refused)
		madeUp.Targets[0].To = to
		check(t, f.Save(start(), tried("owed", 2, journal.Refused), madeUp, tried("resend", 1, journal.Accepted)))
		f.overfill(journal.Accepted, func(*journal.Entry) {})
		if got := f.withoutFlood(); got != "owed" || len(f.losses()) > 0 {
			t.Errorf("after a failure at %s, the log has %q and the losses %v; want only the owed failure", to, got, f.losses())
		}
	}
}

func TestAFailureIsOwedOnceItsSignatureHasPassed(t *testing.T) {
	f := newFixture(t)
	e := tried("a", 0, journal.SetAside)
	e.Unverified = true
	check(t, f.Save(start(), e))
	e.Unverified = false
	check(t, f.Save(start(), e))
	f.overfill(journal.Accepted, func(*journal.Entry) {})
	if got := f.withoutFlood(); got != "a" {
		t.Errorf("the log has %q, want a", got)
	}
}

func TestAFloodOfOwedFailuresLeavesThoseOfOtherHooks(t *testing.T) {
	f := newFixture(t)
	check(t, f.Save(start(), tried("a", 0, journal.Refused)))
	f.overfill(journal.Refused, func(e *journal.Entry) { e.HookHash = "other" })
	if got, u := f.withoutFlood(), f.Usage(); got != "a" || u.LogBytes > u.LogMax {
		t.Errorf("the log has %q in %d bytes, want a in at most %d", got, u.LogBytes, u.LogMax)
	}
}
