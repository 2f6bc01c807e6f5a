package traffic

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func openTraffic(t testing.TB, path string) *Counter {
	t.Helper()
	opened, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	return opened
}

func TestTrafficIsCountedByTheHourForAWeek(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := time.Now() // a full hour
		c := openTraffic(t, "")
		c.Deposited()
		c.Refused()
		time.Sleep(time.Hour)
		c.Deposited()
		c.Deposited()
		got := c.History()
		if !got.Since.Equal(started) || !slices.Equal(got.Deposits, []int64{1, 2}) || !slices.Equal(got.Refusals, []int64{1, 0}) {
			t.Errorf("after an hour: %+v", got)
		}
		time.Sleep((week - 1) * time.Hour)
		c.Refused()
		got = c.History()
		if len(got.Deposits) != week || got.Deposits[0] != 2 || got.Refusals[0] != 0 || got.Refusals[week-1] != 1 || !got.Since.Equal(started.Add(time.Hour)) {
			t.Errorf("after a week: %+v", got)
		}
		if got.TotalDeposits != 3 || got.TotalRefusals != 2 {
			t.Errorf("totals %d and %d, want 3 and 2", got.TotalDeposits, got.TotalRefusals)
		}
	})
}

func TestTrafficSurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "traffic.json")
		c := openTraffic(t, path)
		started := time.Now()
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- c.Run(ctx) }()
		c.Deposited()
		time.Sleep(90 * time.Minute)
		synctest.Wait()
		if _, err := os.Stat(path); err != nil {
			t.Errorf("nothing is saved after an hour: %v", err)
		}
		c.Refused()
		stop()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour) // the relay is off
		c = openTraffic(t, path)
		c.Deposited()
		got := c.History()
		if !got.Since.Equal(started) || !slices.Equal(got.Deposits, []int64{1, 0, 1}) || !slices.Equal(got.Refusals, []int64{0, 1, 0}) {
			t.Errorf("History = %+v", got)
		}
		if got.TotalDeposits != 1 || got.TotalRefusals != 0 {
			t.Errorf("totals %d and %d, want those since the start", got.TotalDeposits, got.TotalRefusals)
		}
	})
}

func TestADamagedFileStartsTheTrafficAnew(t *testing.T) {
	for _, text := range []string{"", "{", `{"deposits":[1]}`, `{"since":"0001-01-01T00:00:00Z","deposits":[1],"refusals":[1]}`, `{"since":"9000-01-01T00:00:00Z","deposits":[1],"refusals":[1]}`} {
		path := filepath.Join(t.TempDir(), "traffic.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, _ := Open(path)
		c.Deposited()
		if got := c.History(); got.Deposits[len(got.Deposits)-1] != 1 {
			t.Errorf("%s: History = %+v, want the new deposit", text, got)
		}
	}
}

func TestNoTrafficCountsNothing(t *testing.T) {
	var c *Counter
	c.Deposited()
	c.Refused()
}

func TestRefusalsLeaveTheFiguresAfterAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRefusals()
		want := func(want ...status.Refusal) {
			t.Helper()
			if got := r.LastHour(); !reflect.DeepEqual(got, append([]status.Refusal{}, want...)) {
				t.Errorf("after %v: %v, want %v", time.Since(r.start), got, want)
			}
		}
		want()
		r.Count(429, "mailbox full", "")
		time.Sleep(30 * time.Minute)
		r.Count(401, "bad signature", "")
		r.Count(401, "bad signature", "")
		want(status.Refusal{Status: 401, Reason: "bad signature", Count: 2}, status.Refusal{Status: 429, Reason: "mailbox full", Count: 1})
		time.Sleep(29 * time.Minute)
		r.Count(429, "mailbox full", "")
		want(status.Refusal{Status: 401, Reason: "bad signature", Count: 2}, status.Refusal{Status: 429, Reason: "mailbox full", Count: 2})
		time.Sleep(time.Minute)
		want(status.Refusal{Status: 401, Reason: "bad signature", Count: 2}, status.Refusal{Status: 429, Reason: "mailbox full", Count: 1})
		time.Sleep(3 * time.Hour)
		want()
		r.Count(429, "mailbox full", "")
		want(status.Refusal{Status: 429, Reason: "mailbox full", Count: 1})
	})
}

func TestTooManyReasonsAreCountedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRefusals()
		for i := range 10 * maxReasons {
			r.Count(400, fmt.Sprint("reason ", i), "")
		}
		if got := r.LastHour(); len(got) != maxReasons+1 || got[0] != (status.Refusal{Status: 0, Reason: others.text, Count: 9 * maxReasons}) {
			t.Errorf("%d reasons, of which the first is %v", len(got), got[0])
		}
		// Reasons of the past make space for others.
		time.Sleep(time.Hour)
		r.Count(503, "the disk is full", "")
		if got := r.LastHour(); !reflect.DeepEqual(got, []status.Refusal{{Status: 503, Reason: "the disk is full", Count: 1}}) {
			t.Errorf("an hour later: %v", got)
		}
	})
}

func TestRefusalsAtTheSameTime(t *testing.T) {
	r := NewRefusals()
	var g sync.WaitGroup
	for range 8 {
		g.Go(func() {
			for range 1000 {
				r.Count(429, "mailbox full", "")
				r.LastHour()
			}
		})
	}
	g.Wait()
	if got := r.LastHour(); len(got) != 1 || got[0].Count != 8000 {
		t.Errorf("LastHour = %v, want 8000 refusals", got)
	}
}

func TestNoCounterCountsNothing(t *testing.T) {
	var r *Refusals
	r.Count(500, "internal error", "")
}

func BenchmarkCount(b *testing.B) {
	r := NewRefusals()
	for b.Loop() {
		r.Count(429, "mailbox full", "")
	}
}
