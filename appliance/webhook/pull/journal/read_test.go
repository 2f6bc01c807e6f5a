package journal_test

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestSearchYieldsTheNewestThatAreWanted(t *testing.T) {
	f := newFixture(t)
	if got := ids(t, f.Search(0, "", false)); got != "" {
		t.Errorf("an empty log has %q", got)
	}
	door, waiting := delivery("door", journal.Refused), delivery("waiting", journal.Waiting)
	door.Hook, waiting.Path = "door", `"hook":"door"`
	check(t, f.Save(start(), &door, &waiting))
	many := numbers(500) // several windows
	f.saveAll(journal.Accepted, many...)
	slices.Reverse(many)
	for _, tt := range []struct {
		before   uint64
		hook     string
		troubled bool
		want     string
	}{
		{0, "", false, strings.Join(many, " ") + " waiting door"},
		{403, waiting.Hook, false, strings.Join(many[100:], " ") + " waiting"},
		{0, "door", false, "door"},
		{0, "doo", false, ""},
		{9999, "", true, "waiting door"},
		{2, "", false, "door"},
		{1, "", false, ""},
	} {
		if got := ids(t, f.Search(tt.before, tt.hook, tt.troubled)); got != tt.want {
			t.Errorf("Search(%d, %q, %v) = %q, want %q", tt.before, tt.hook, tt.troubled, got, tt.want)
		}
	}
}

func TestAReaderWritesNothingAndLetsPullStart(t *testing.T) {
	f := newFixture(t)
	f.saveAll(journal.Waiting, numbers(200)...)
	check(t, f.Close())
	before, err := os.ReadFile(f.path)
	check(t, err)
	reader, err := journal.OpenReadOnly(f.path, f.key)
	check(t, err)
	e, err := reader.Find(1)
	check(t, err)
	errSave := reader.Save(start(), &e)
	check(t, reader.Close())
	if after, err := os.ReadFile(f.path); err != nil || errSave == nil || !bytes.Equal(before, after) {
		t.Errorf("Save = %v, and the file is unchanged: %v, %v; want an error, and true", errSave, bytes.Equal(before, after), err)
	}
	for e, errRead := range reader.Search(0, "", false) {
		if err = errRead; e.Number == 200 {
			f.Journal, errRead = journal.Open(f.path, f.key, journal.Limits{})
			check(t, errRead)
		}
	}
	if !errors.Is(err, journal.ErrInUse) {
		t.Errorf("the search ends with %v, want %v", err, journal.ErrInUse)
	}
}

func TestTroubledAndSamplesDecodeNoOtherRecords(t *testing.T) {
	f := newFixture(t)
	f.limits.LogBytes = 16 << 20
	f.restart()
	first, last := delivery("first", journal.Refused), delivery("last", journal.Waiting)
	first.HookHash, last.HookHash, last.Hook = "site", "site", "renamed"
	check(t, f.Save(start(), &first))
	f.saveAll(journal.Accepted, numbers(2100)...)
	check(t, f.Save(start(), &last))
	f.StoreFacts(t, 2, "no JSON")
	if got := ids(t, f.Troubled()) + ", " + ids(t, f.Samples([]string{"site"})); got != "first last, last first" {
		t.Errorf("got %q, want the first and the last in both orders", got)
	}
}

func TestOfEventsDecodesOnlyTheirDeliveries(t *testing.T) {
	f := newFixture(t)
	for i, event := range []byte{1, 0, 0, 2, 3, 1} {
		e := delivery(fmt.Sprint(i), journal.Accepted)
		e.Event, e.Path = [32]byte{event}, `/?,"event":[]`
		check(t, f.Save(start(), &e))
	}
	f.StoreFacts(t, 2, "no JSON")
	if got, want := ids(t, f.OfEvents(slices.Values([][32]byte{{1}, {3}}))), "0 4 5"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOfEventsFindsWhatAnEarlierSearchDidNot(t *testing.T) {
	f, events := newFixture(t), slices.Values([][32]byte{{1}})
	want := func(want string) {
		t.Helper()
		if got := ids(t, f.OfEvents(events)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	e := delivery("a", journal.Refused)
	check(t, f.Save(start(), &e))
	want("")
	e.Event = [32]byte{1} // as when a signature is verified late
	check(t, f.Save(start(), &e))

	right := f.key
	f.key = newFixture(t).key
	f.restart()
	want("")
	f.key = right
	f.restart()
	want("a")
	want("a")
}

func TestNoOtherKindHidesADeliveryFromTheSamples(t *testing.T) {
	for name, change := range map[string]func(*journal.Entry){
		"hook":    func(e *journal.Entry) { e.HookHash = "other" },
		"method":  func(e *journal.Entry) { e.Method = "GET" },
		"type":    func(e *journal.Entry) { e.Type = "issues" },
		"test":    func(e *journal.Entry) { e.Trial = "token" },
		"skipped": func(e *journal.Entry) { e.Targets[0].State = journal.Skipped },
		"failure": func(e *journal.Entry) { e.Targets[0].State, e.Type = journal.SetAside, e.ID },
	} {
		f := newFixture(t)
		f.save("first", journal.Accepted)
		for i := range 12 {
			e := delivery(fmt.Sprint(i), journal.Accepted)
			change(&e)
			check(t, f.Save(start(), &e))
		}
		if got, want := ids(t, f.Samples([]string{"", "other"})), "11 10 9 8 7 6 5 4 3 2 first"; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// The checks of doctor read the troubled deliveries, the other deliveries of their events, and the samples.
func BenchmarkReadingALargeLog(b *testing.B) {
	f := newFixture(b)
	f.limits.LogBytes = 256 << 20
	f.restart()
	for some := range slices.Chunk(numbers(100_000), 1000) {
		f.saveAll(journal.Accepted, some...)
	}
	for name, entries := range map[string]iter.Seq2[journal.Entry, error]{
		"all": f.Oldest(), "troubled": f.Troubled(), "a quiet hook": f.Samples([]string{"quiet"}), "a busy hook": f.Samples([]string{""}),
		"one event": f.OfEvents(slices.Values([][32]byte{{1}})),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				ids(b, entries)
			}
		})
	}
}
