package journal_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/evicted"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// tried returns a delivery of an event, or of none for 0, that its targets have had once.
func tried(id string, event byte, states ...journal.State) *journal.Entry {
	e := delivery(id, states...)
	e.HookHash, e.Event = "hash", [32]byte{event}
	for i := range e.Targets {
		e.Targets[i].Tries = 1
	}
	return &e
}

// pushOut saves a failure that leaves room only for a few small ones after it. It is no loss itself, because its resend waits.
func (f *fixture) pushOut(after ...*journal.Entry) {
	f.Helper()
	large := tried("large", 9, journal.Refused)
	large.Sealed = make([]byte, f.limits.LogBytes)
	check(f, f.Save(start(), append([]*journal.Entry{large, tried("resend", 9, journal.Waiting)}, after...)...))
}

func (f *fixture) losses() evicted.Losses { return evicted.Read(filepath.Dir(f.path), start()) }

func TestAFullLogRecordsOnlyTheOwedFailuresThatItRemoves(t *testing.T) {
	refused, accepted := journal.Refused, journal.Accepted
	with := func(e *journal.Entry, change func(*journal.Entry)) *journal.Entry { change(e); return e }
	type entries = []*journal.Entry
	for _, tt := range []struct {
		name        string
		leave, stay entries
		want        bool
	}{
		{"refused", entries{tried("a", 0, refused)}, entries{tried("b", 0, accepted)}, true},
		{"set aside", entries{tried("a", 1, journal.SetAside)}, entries{tried("b", 2, accepted)}, true},
		{"refused twice", entries{tried("a", 1, refused), tried("b", 1, refused)}, nil, true},
		{"made up at another target", entries{tried("a", 1, refused, refused)}, entries{tried("b", 1, accepted, journal.Repeat)}, true},
		{"a failed replay", entries{tried("a", 1, accepted), with(tried("b", 1, refused), func(e *journal.Entry) { e.Targets[0].Known = true })}, nil, true},
		{"no failure", entries{tried("a", 0, accepted), tried("b", 0, journal.Dropped), tried("c", 0, journal.Skipped)}, nil, false},
		{"a failure that stays", nil, entries{tried("a", 0, refused)}, false},
		{"a test", entries{with(tried("a", 0, refused), func(e *journal.Entry) { e.Trial = "token" })}, nil, false},
		{"a replay to another program", entries{with(tried("a", 0, accepted, refused), func(e *journal.Entry) { e.Targets[1].Extra = true })}, nil, false},
		{"an accepted resend", entries{tried("a", 1, refused), tried("b", 1, accepted)}, nil, false},
		{"a newer accepted resend", entries{tried("a", 1, refused)}, entries{tried("b", 1, accepted)}, false},
		{"a resend waits", entries{tried("a", 1, refused)}, entries{tried("b", 1, journal.Waiting)}, false},
		{"a refused resend stays", entries{tried("a", 1, refused)}, entries{tried("b", 1, refused)}, false},
		{"made up at the corrected target", entries{with(tried("a", 1, refused), func(e *journal.Entry) { e.Targets[0].To = "http://old" })}, entries{tried("b", 1, accepted)}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFixture(t)
			check(t, f.Save(start(), tt.leave...))
			f.pushOut(tt.stay...)
			if _, got := f.losses()["hash"]; got != tt.want {
				t.Errorf("a loss is recorded: %v, want %v; the log has %q", got, tt.want, ids(t, f.Oldest()))
			}
		})
	}
}

func TestALossSpansAllRemovalsOfItsHook(t *testing.T) {
	f := newFixture(t)
	for _, hours := range []time.Duration{2, 3, 1} {
		e := tried(hours.String(), 0, journal.Refused)
		e.Received = start().Add(-hours * time.Hour)
		check(t, f.Save(start(), e))
		f.pushOut()
		f.restart()
	}
	if got := f.losses()["hash"]; start().Sub(got.Oldest) != 3*time.Hour || start().Sub(got.Newest) != time.Hour {
		t.Errorf("got %+v, want from three hours to one hour before %v", got, start())
	}
}

func TestAFailureThatLeavesByAgeIsNoLoss(t *testing.T) {
	f := newFixture(t)
	check(t, f.Save(start(), tried("a", 0, journal.Refused)))
	check(t, f.Expire(start().Add(f.limits.LogAge)))
	if got := evicted.Read(filepath.Dir(f.path), start().Add(f.limits.LogAge/2)); len(got) > 0 {
		t.Errorf("got %v, want none", got)
	}
}

func TestALossThatCannotBeRecordedStopsNoDelivery(t *testing.T) {
	f := newFixture(t)
	check(t, os.Mkdir(filepath.Join(filepath.Dir(f.path), "pull-evicted.json"), 0o700))
	check(t, f.Save(start(), tried("a", 0, journal.Refused)))
	f.pushOut(tried("b", 0, journal.Waiting))
	if got := ids(t, f.Oldest()); got != "resend b" {
		t.Errorf("the log has %q, want those that wait", got)
	}
}

func TestOnlyAGivenAgeRemovesAnOwedFailure(t *testing.T) {
	for keepOwed, want := range map[bool]string{true: "owed", false: ""} {
		f := newFixture(t)
		f.limits.KeepOwed = keepOwed
		f.restart()
		test, stray := tried("test", 0, journal.SetAside), tried("stray", 0, journal.SetAside)
		test.Trial, stray.Method = "token", "GET"
		for _, e := range []*journal.Entry{
			tried("owed", 0, journal.SetAside), test, stray, tried("made up", 1, journal.Refused), tried("resend", 1, journal.Accepted),
		} {
			check(t, f.Save(start(), e))
		}
		for range 2 { // the first turns the failure that is made up for into a repeat
			check(t, f.Expire(start().AddDate(1, 0, 0)))
		}
		if got := ids(t, f.Oldest()); got != want {
			t.Errorf("KeepOwed = %v: after a year, the log has %q, want %q", keepOwed, got, want)
		}
	}
}

func TestWhatWaitsForAnotherKeyStaysUntilTheLogNeedsItsRoom(t *testing.T) {
	f := newFixture(t)
	own := f.key
	other, err := seal.NewKey(false)
	check(t, err)
	use := func(key seal.Key) { f.key = key; f.restart() }
	large := func(id string, state journal.State) *journal.Entry {
		e := delivery(id, state)
		e.Sealed = make([]byte, 400<<10)
		return &e
	}
	check(t, f.Save(start(), large("a", journal.Waiting), large("b", journal.Waiting)))
	use(other)
	if u := f.Usage(); u.Waiting != 0 || u.WaitingBytes != 0 || u.Failed != 2 || u.OtherKey != 2 || f.Fits(1, 900<<10) != nil {
		t.Errorf("the usage is %+v, want two failures of another key, and room", u)
	}
	check(t, f.Expire(start().AddDate(1, 0, 0)))
	check(t, f.Save(start(), large("accepted", journal.Accepted)))
	use(own)
	if got := ids(t, f.Waiting()); got != "a b" || f.Usage().Waiting != 2 || f.Usage().Failed != 0 {
		t.Errorf("with their key, %q wait, and the usage is %+v; want both", got, f.Usage())
	}
	use(other)
	check(t, f.Save(start(), large("new", journal.Waiting)))
	if u := f.Usage(); u.Waiting != 1 || u.Failed != 1 || u.OtherKey != 1 || u.LogBytes > u.LogMax {
		t.Errorf("the usage is %+v, want the new delivery in the place of an old one", u)
	}
}
