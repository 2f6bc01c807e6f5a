package journal_test

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/durable"
)

func TestDeliveriesSurviveARestart(t *testing.T) {
	f := newFixture(t)
	a, b, c := delivery("a", journal.Waiting), delivery("b", journal.Accepted), delivery("c", journal.Refused, journal.Waiting)
	check(t, f.Save(start(), &a, &b, &c))
	c.Targets[1].State = journal.Accepted
	check(t, f.Save(start(), &c))
	f.restart()
	if got := ids(t, f.Waiting()); got != "a" {
		t.Errorf("waiting: %q, want a", got)
	}
	got, err := f.Find(c.Number)
	check(t, err)
	if !slices.Equal(got.Targets, c.Targets) || got.ID != "c" || got.Path != c.Path || !got.Received.Equal(start()) {
		t.Errorf("found %+v, want %+v", got, c)
	}
	if sealed, err := f.Sealed(c.Number); err != nil || string(sealed) != "sealed c" {
		t.Errorf("Sealed = %q, %v", sealed, err)
	}
	_, errEntry := f.Find(4)
	_, errRequest := f.Sealed(4)
	if !errors.Is(errEntry, journal.ErrNotFound) || !errors.Is(errRequest, journal.ErrNotFound) {
		t.Errorf("an unknown number: %v, %v; want ErrNotFound", errEntry, errRequest)
	}
}

func TestDeliveriesAreListedInOrder(t *testing.T) {
	f := newFixture(t)
	want := numbers(250) // several pages
	f.saveAll(journal.Accepted, want...)
	if got := ids(t, f.Oldest()); got != strings.Join(want, " ") {
		t.Errorf("oldest first: %s", got)
	}
	slices.Reverse(want)
	if got := ids(t, f.Newest()); got != strings.Join(want, " ") {
		t.Errorf("newest first: %s", got)
	}
}

func TestARecordThatCannotBeReadIsAnError(t *testing.T) {
	f := newFixture(t)
	f.StoreFacts(t, f.save("a", journal.Waiting).Number, "no JSON")
	var last error
	for _, last = range f.Waiting() {
	}
	if last == nil || !strings.Contains(last.Error(), "reading a record of the log") {
		t.Errorf("the list ends with %v, want an error", last)
	}
}

// A command reads the log while pull writes it.
func TestDeliveriesCanBeSavedWhileTheyAreListed(t *testing.T) {
	f := newFixture(t)
	f.saveAll(journal.Waiting, numbers(120)...)
	n := 0
	for e, err := range f.Oldest() {
		check(t, err)
		if n++; n%50 == 0 {
			e.Targets[0].State = journal.Accepted
			check(t, f.Save(start(), &e))
		}
	}
	if got := len(strings.Fields(ids(t, f.Waiting()))); n != 120 || got != 118 {
		t.Errorf("%d listed, and %d still wait; want 120 and 118", n, got)
	}
}

func TestLogIsEncrypted(t *testing.T) {
	f := newFixture(t)
	f.save("a", journal.Waiting)
	raw, err := os.ReadFile(f.path)
	check(t, err)
	if bytes.Contains(raw, []byte("secret")) || !bytes.Contains(raw, []byte("sealed a")) {
		t.Error("the file has the name of a hook or a path in clear, or lacks the request")
	}
	if stat, err := os.Stat(f.path); err != nil || durable.Perm(stat) != 0o600 {
		t.Errorf("mode %v, %v; want 0600", stat.Mode(), err)
	}
	f.key, err = seal.NewKey(false)
	check(t, err)
	f.restart()
	if got := ids(t, f.Oldest()); got != "" || !f.seen("a") {
		t.Errorf("with another key the log has %q, and a was seen: %v; want nothing, and true", got, f.seen("a"))
	}
}

// A program refuses a replay of what it has already. The sender's repeat must not reach it then.
func TestRefusedReplayDoesNotOpenTheWayForRepeats(t *testing.T) {
	f := newFixture(t)
	e := f.save("a", journal.Accepted, journal.SetAside)
	for i := range e.Targets {
		e.Targets[i] = e.Targets[i].Again()
	}
	check(t, f.Save(start(), &e))
	if got := ids(t, f.Waiting()); got != "a" || !e.Targets[0].Marked {
		t.Errorf("waiting: %q with %+v, want a, marked as a repeat", got, e.Targets)
	}
	e.Targets[0].State, e.Targets[1].State = journal.Refused, journal.Refused
	check(t, f.Save(start(), &e))
	if first, second := f.had("a", target(0)), f.had("a", target(1)); !first || second {
		t.Errorf("the first target had it: %v, the second: %v; want only the first", first, second)
	}
}

// Release 6 and earlier ones replay each delivery that is not a repeat.
func TestWithheldDeliveriesAreStoredAsRepeats(t *testing.T) {
	f := newFixture(t)
	e := delivery("a", journal.Skipped, journal.Superseded, journal.Dropped)
	check(t, f.Save(start(), &e))
	f.restart()
	got, err := f.Find(e.Number)
	check(t, err)
	if !slices.Equal(got.Targets, e.Targets) {
		t.Errorf("found %+v, want %+v", got.Targets, e.Targets)
	}
	if stored := f.StoredFacts(t, e.Number); strings.Count(stored, `"state":"repeat"`) != 3 {
		t.Errorf("the record is %s, want three repeats", stored)
	}
}
