package alert

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
)

func TestARefusedPostIsRepeatedUntilItIsAccepted(t *testing.T) {
	for _, restart := range []bool{false, true} {
		var refuses atomic.Bool
		accepted := make(chan string, 10)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			text, _ := io.ReadAll(r.Body)
			if refuses.Load() {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			accepted <- string(text)
		}))
		t.Cleanup(server.Close)
		found := []Problem{full()}
		o := Options{
			AlertURL: server.URL, StateFile: filepath.Join(t.TempDir(), "alerts.json"),
			Check: func(context.Context, time.Time, bool) Result { return Result{Problems: found} },
		}
		w, now := New(o), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		for _, want := range []string{"Problem: the disk is full", "Resolved: the disk is full"} {
			for _, refused := range []bool{true, false, false} {
				if restart {
					w = New(o)
				}
				refuses.Store(refused)
				now = now.Add(interval)
				if err := w.Once(t.Context(), now); (err != nil) != refused {
					t.Fatalf("restart %v: Once = %v, want an error: %v", restart, err, refused)
				}
			}
			if got := len(accepted); got != 1 {
				t.Fatalf("restart %v: %d posts are accepted, want one with %q", restart, got, want)
			}
			if got := <-accepted; !strings.Contains(got, want) {
				t.Errorf("restart %v: the post is %q, want %q", restart, got, want)
			}
			found = nil
		}
	}
}

func TestProblemsThatDidNotFitArePostedAfterAFailure(t *testing.T) {
	w := newWorld(t)
	for i := range 10 {
		w.problems = append(w.problems, problem(problemkind.DiskFull, fmt.Sprint(i), strings.Repeat("full ", 100), "delete files"))
	}
	w.options.Posted = func(error) { w.answer(http.StatusForbidden) } // so the second post fails
	w.restart()
	w.pass(time.Minute)
	first := strings.Count(strings.Join(w.take(), ""), "Problem: ")
	w.watcher.options.Posted = nil
	w.answer(http.StatusOK)
	w.pass(time.Hour)
	if later := strings.Count(strings.Join(w.take(), ""), "Problem: "); first == 0 || later == 0 || first+later != 10 {
		t.Errorf("%d problems are posted at first and %d later, want some each time and 10 in all", first, later)
	}
}

func TestRemindersAndEndsComeAtTheirTimes(t *testing.T) {
	now := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		name   string
		record record
		after  time.Duration
		want   news
	}{
		{"a reminder", record{Told: now, found: 2}, 7 * 24 * time.Hour, lasts},
		{"a reminder after the clock was set back", record{Told: now.AddDate(1, 0, 0), Behind: now, found: 2}, 7 * 24 * time.Hour, lasts},
		{"the second end", record{Told: now, Ended: now, missed: 2}, 6 * time.Hour, ended},
		{"a count that has risen", record{Told: now, Count: 1, found: 1, problem: expired(2, now)}, 6 * time.Hour, began},
	} {
		at := now.Add(tt.after)
		if early, got := tt.record.due(at.Add(-time.Second), confirmations), tt.record.due(at, confirmations); early != nothing || got != tt.want {
			t.Errorf("%s: the events are %d just before %v and %d then, want %d and %d", tt.name, early, tt.after, got, nothing, tt.want)
		}
	}
}
