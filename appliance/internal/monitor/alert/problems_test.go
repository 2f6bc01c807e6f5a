package alert

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
)

func expired(count int64, last time.Time) Problem {
	p := problem(problemkind.MailExpired, "", fmt.Sprint("expired: ", count), "fetch")
	p.Count, p.Last = count, last
	return p
}

func hasExpired(count int) string {
	return fmt.Sprint("urgent pi\n\nProblem: expired: ", count, "\nWhat to do: fetch")
}

func TestAnEventIsPostedWhenItsCountHasRisenAndNeverEnds(t *testing.T) {
	w := newWorld(t)
	w.problems = []Problem{expired(1, w.now)}
	w.expect(time.Minute, hasExpired(1))
	w.problems = []Problem{expired(2, w.now)}
	w.expect(time.Hour)
	w.problems = []Problem{expired(5, w.now)}
	w.restart()
	w.expect(pause, hasExpired(5))
	w.problems[0].Count = 4 // the oldest is forgotten
	w.expect(2 * week)
	w.problems = []Problem{expired(1, w.now)} // all are, and there is a new one
	w.expect(interval, hasExpired(1))
	w.problems = nil
	w.expect(2 * week)
}

func TestAConditionEndsOnlyWhenATestFindsItAbsent(t *testing.T) {
	for name, untested := range map[string]Result{
		"its key":          {Untested: []string{full().Key}},
		"one of its parts": {Untested: []string{"second"}},
		"its source":       {Unread: []problemkind.Source{problemkind.Store}},
		"everything":       {Partial: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, full())
			w.problems[0].Parts = []string{"first", "second"}
			w.expect(time.Minute, isFull)
			w.problems, w.rest = nil, untested
			w.restart()
			w.expect(2 * week)
			w.rest = Result{Untested: []string{"third"}, Unread: []problemkind.Source{problemkind.Queue}}
			w.expect(2*interval, notFull)
		})
	}
}

func TestADismissedProblemIsNotResolvedAndMayReturn(t *testing.T) {
	w := newWorld(t, full())
	w.expect(time.Minute, isFull)
	w.problems, w.rest.Dismissed = nil, []string{full().Key}
	w.expect(day)
	w.problems, w.rest.Dismissed = []Problem{full()}, nil
	w.expect(2*interval, isFull)
}

func TestAWarningThatHasComeTrueIsNotResolved(t *testing.T) {
	const warning = "pi\n\nProblem: mail expires\nWhat to do: fetch"
	expiring := problem(problemkind.MailExpiring, "", "mail expires", "fetch")
	w := newWorld(t, expiring)
	w.expect(time.Minute, warning)
	w.problems = []Problem{expired(1, w.now)}
	w.expect(2*interval, hasExpired(1))

	// The second loss has to wait for its post.
	w.problems = append(w.problems, expiring)
	w.expect(2*interval, warning)
	w.problems = []Problem{expired(2, w.now)}
	w.expect(day, hasExpired(2))

	w.problems = append(w.problems, expiring)
	w.expect(2*interval, warning)
	w.problems = w.problems[:1]
	w.expect(2*interval, "pi\n\nResolved: mail expires")
}

func TestAProblemReplacesOnlyThoseOfItsSubject(t *testing.T) {
	w := newWorld(t, problem(problemkind.CertificateOverdue, "a", "a is overdue", "renew"), problem(problemkind.CertificateOverdue, "b", "b is overdue", "renew"))
	w.pass(time.Minute)
	w.take()
	w.problems = []Problem{problem(problemkind.CertificateExpired, "a", "a has expired", "renew")}
	w.expect(day, "pi\n\nProblem: a has expired\nWhat to do: renew\n\nResolved: b is overdue")
}

func TestReleasedRecordsKeepWhatTheyHaveTold(t *testing.T) {
	for name, tt := range map[string]struct {
		last time.Duration // of the events, from the post; 0 if they are dismissed
		want []string
	}{
		"no new event": {last: -time.Minute},
		"a new event":  {last: time.Minute, want: []string{hasExpired(3)}},
		"dismissed":    {},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			told := w.now.Add(-day)
			text := fmt.Sprintf(`{"url":%q,"problems":[{"key":%q,"title":"expired: 2","told":%q}]}`, w.watcher.state.URL, problemkind.Hash(problemkind.MailExpired.Key()), told.Format(time.RFC3339))
			if err := os.WriteFile(w.options.StateFile, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if tt.last != 0 {
				w.problems = []Problem{expired(3, told.Add(tt.last))}
				w.problems[0].Key = problemkind.MailExpired.Key()
			}
			w.restart()
			w.expect(2*week, tt.want...)
		})
	}
}

func TestADelayedEndRestsOnAFreshTest(t *testing.T) {
	w := newWorld(t, full())
	w.expect(time.Minute, isFull)
	present, stale := false, false // as it is, and as a check that is not afresh says
	w.watcher.options.Check = func(_ context.Context, _ time.Time, afresh bool) (r Result) {
		if afresh {
			stale = present
		}
		if stale {
			r.Problems = []Problem{full()}
		}
		return r
	}
	w.answer(http.StatusBadGateway)
	w.expect(time.Hour)
	present = true
	w.answer(http.StatusOK)
	w.expect(time.Hour)
}

// restartWith restarts the watcher on a state file with these records, which were posted a day ago.
func (w *world) restartWith(records ...record) {
	w.t.Helper()
	s := state{URL: w.watcher.state.URL}
	for _, r := range records {
		r.Told = w.now.Add(-day)
		s.Records = append(s.Records, &r)
	}
	if err := os.WriteFile(w.options.StateFile, s.encode(), 0o600); err != nil {
		w.t.Fatal(err)
	}
	w.restart()
}

func TestAKindWithoutARowIsNeverResolved(t *testing.T) {
	w := newWorld(t, problem("crashed", "", "the relay has crashed", "see its log"))
	w.expect(time.Minute, "pi\n\nProblem: the relay has crashed\nWhat to do: see its log")
	w.problems = nil
	w.expect(day)
	w.restartWith(record{Key: "1", Kind: "of-a-later-release", Title: "a fault"})
	w.expect(day)
}

func TestTheConditionsOfAnotherProgramEndAndItsEventsDoNot(t *testing.T) {
	w := newWorld(t)
	w.options.OtherKinds = true
	w.restartWith(record{Key: "1", Kind: "door-open", Title: "the door is open"}, record{Key: "2", Kind: "rung", Title: "the bell has rung", Last: w.now})
	w.expect(day, "pi\n\nResolved: the door is open")
}

func TestTheReleasedAlertOfAFullRedisIsNeitherRepeatedNorResolved(t *testing.T) {
	const text = "new mail is refused: the memory of the database is full: Redis has reached maxmemory"
	w := newWorld(t, problem(problemkind.StoreFull, "", text, "raise maxmemory"))
	w.problems[0].Key = problemkind.StoreFull.Key()
	w.restartWith(record{Key: problemkind.Hash("34d433995ea4dcb1"), Kind: "store-fails", Title: text})
	w.expect(day)
	w.problems = nil
	w.expect(day, "pi\n\nResolved: "+text)
}
