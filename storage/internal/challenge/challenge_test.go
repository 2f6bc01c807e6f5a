package challenge

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
)

func TestTableForgetsLimitsWithoutChallenges(t *testing.T) {
	c := clock.NewFake(time.Unix(0, 0))
	table := New(storage.Options{Caps: storage.Caps{Challenges: 100}, ChallengeTTL: time.Minute, Clock: c})
	issue := func(text string, i int) {
		t.Helper()
		one, all := quota.Limit{Name: fmt.Sprint("source ", i), Max: 1}, quota.Limit{Name: "listener", Max: 100}
		if err := table.Issue(t.Context(), text, one, all); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 100 {
		issue(fmt.Sprint("challenge ", i), i)
	}
	if len(table.usage) != 101 {
		t.Fatalf("%d limits, want 101", len(table.usage))
	}
	for i := range 50 {
		if live, err := table.Consume(t.Context(), fmt.Sprint("challenge ", i)); !live || err != nil {
			t.Fatalf("Consume = %v, %v", live, err)
		}
	}
	if len(table.usage) != 51 {
		t.Errorf("%d limits after half of the challenges were consumed, want 51", len(table.usage))
	}
	c.Advance(time.Minute)
	issue("one", 1)
	issue("two", 2)
	if len(table.usage) != 3 || table.usage["listener"] != 2 {
		t.Errorf("usage after the rest has expired: %v", table.usage)
	}
}

func TestTheNumberOfChallengesIsExact(t *testing.T) {
	o := storage.Options{Caps: storage.Caps{Challenges: 2}, ChallengeTTL: time.Minute, Clock: clock.NewFake(time.Unix(0, 0))}
	issued, restored := New(o), New(o)
	for i, want := range []error{nil, nil, storage.ErrTooManyChallenges} {
		if got := issued.Issue(t.Context(), fmt.Sprint(i)); !errors.Is(got, want) {
			t.Errorf("challenge %d: Issue = %v, want %v", i+1, got, want)
		}
	}
	restored.Restore(append(issued.Close(), Saved{Text: "third", TTL: time.Minute}))
	if got := restored.Close(); len(got) != 2 {
		t.Errorf("restored are %v, want two", got)
	}
}

func TestAChallengeWorksOnceAndUntilItsTimeIsOver(t *testing.T) {
	for _, restart := range []bool{false, true} {
		for age, want := range map[time.Duration]bool{time.Minute - 1: true, time.Minute: false} {
			c := clock.NewFake(time.Unix(0, 0))
			o := storage.Options{Caps: storage.Caps{Challenges: 1}, ChallengeTTL: time.Minute, Clock: c}
			table := New(o)
			if err := table.Issue(t.Context(), "text"); err != nil {
				t.Fatal(err)
			}
			c.Advance(time.Second)
			if restart {
				saved := table.Close()
				table = New(o)
				table.Restore(saved)
			}
			c.Advance(age - time.Second)
			for i, want := range []bool{want, false} {
				if got, err := table.Consume(t.Context(), "text"); got != want || err != nil {
					t.Errorf("restart %v, after %v: use %d = %v, %v; want %v", restart, age, i+1, got, err, want)
				}
			}
		}
	}
}
