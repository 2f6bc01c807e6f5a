package alert

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
)

const day = 24 * time.Hour

// service is a push service that keeps what it accepts.
type service struct {
	url string

	mu     sync.Mutex // guards the rest
	status int
	calls  []string // the bodies of posts, and "GET" for others
}

func newService(t *testing.T) *service {
	s := &service{status: http.StatusOK}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		body, _, _ = bytes.Cut(body, []byte("\nChecked: "))
		if r.Header.Get("X-Priority") != "" {
			body = append([]byte("urgent "), body...)
		}
		if r.Method != http.MethodPost {
			body = []byte(r.Method)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.status == http.StatusOK {
			s.calls = append(s.calls, string(body))
		}
		w.WriteHeader(s.status)
	}))
	t.Cleanup(server.Close)
	s.url = server.URL + "/topic-Hq3xTz81"
	return s
}

func (s *service) answer(status int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status = status
}

// take returns the calls since the last take.
func (s *service) take() (calls []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	calls, s.calls = s.calls, nil
	return calls
}

// world drives a Watcher by a clock of its own.
type world struct {
	*service
	t        *testing.T
	options  Options
	watcher  *Watcher
	now      time.Time // of the next round
	problems []Problem
	rest     Result // of the check
}

func newWorld(t *testing.T, problems ...Problem) *world {
	w := &world{service: newService(t), t: t, now: time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC), problems: problems}
	w.options = Options{
		AlertURL: w.url, Name: "pi", StateFile: filepath.Join(t.TempDir(), "alerts.json"),
		Check: func(context.Context, time.Time, bool) Result {
			r := w.rest
			r.Problems = w.problems
			return r
		},
	}
	w.restart()
	return w
}

func (w *world) restart() { w.watcher = New(w.options) }

func (w *world) pass(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); {
		w.now = w.watcher.Round(w.t.Context(), w.now)
	}
}

// expect lets time pass, and checks the posts of that time.
func (w *world) expect(d time.Duration, want ...string) {
	w.t.Helper()
	w.pass(d)
	if got := w.take(); !slices.Equal(got, want) {
		w.t.Fatalf("posts until %v = %q, want %q", w.now, got, want)
	}
}

func problem(kind problemkind.Kind, subject, text, remedy string) Problem {
	return Problem{Key: kind.KeyAbout(subject), Kind: string(kind), Subject: subject, Text: text, Remedy: remedy}
}

func full() Problem { return problem(problemkind.DiskFull, "", "the disk is full", "delete files") }

const (
	isFull    = "pi\n\nProblem: the disk is full\nWhat to do: delete files"
	stillFull = "pi\n\nReminder: the disk is full\nWhat to do: delete files"
	notFull   = "pi\n\nResolved: the disk is full"
)

func TestAProblemIsPostedRecalledAndEnded(t *testing.T) {
	w := newWorld(t, full())
	w.expect(time.Minute-firstRound, isFull)
	w.problems[0].Text = "the disk is very full"
	w.expect(week - time.Hour)
	w.problems[0] = full()
	w.expect(2*time.Hour, stillFull)
	w.problems = nil
	w.expect(interval+time.Minute, notFull)
	w.expect(2 * week)
}

func TestAFaultThatOneCheckFindsIsNotPosted(t *testing.T) {
	w := newWorld(t, full())
	w.expect(time.Second)
	w.problems = nil
	w.expect(day)
}

func TestAFaultThatComesAndGoesCausesFewPosts(t *testing.T) {
	for period, want := range map[time.Duration]int{10 * time.Minute: 34, 12 * time.Hour: 8} {
		w := newWorld(t)
		for range 2 * day / period {
			w.problems = []Problem{full()}
			w.pass(period)
			w.problems = nil
			w.pass(period)
		}
		w.pass(2 * day)
		if got := w.take(); len(got) != want || got[len(got)-1] != notFull {
			t.Errorf("posts for a period of %v = %q, want %d, with the end last", period, got, want)
		}
	}
}

func TestAnUnsureProblemNeitherBeginsNorEnds(t *testing.T) {
	w := newWorld(t, full())
	w.problems[0].Unsure = true
	w.expect(time.Hour)
	w.problems[0].Unsure = false
	w.expect(time.Hour, isFull)
	w.problems[0].Unsure = true
	w.expect(time.Hour)
}

func TestManyProblemsMakeFewPostsThatFit(t *testing.T) {
	w := newWorld(t, problem(problemkind.Clock, "", strings.Repeat("ä ", 5000), strings.Repeat("€ ", 5000)))
	for i := range 100 {
		w.problems = append(w.problems, problem(problemkind.CopiesWaiting, fmt.Sprint(i), fmt.Sprint("copies fail for relay ", i), "start it"))
	}
	w.pass(2 * time.Hour)
	posts := w.take()
	if n := strings.Count(strings.Join(posts, ""), "Problem: "); len(posts) != 2 || n != 101 {
		t.Errorf("%d posts with %d problems, want 2 with 101", len(posts), n)
	}
	for _, p := range posts {
		if len(p)+len("\nChecked: 2026-03-01 00:00 +0530") >= 4096 || !utf8.ValidString(p) {
			t.Errorf("a post has %d bytes (valid: %t), want fewer than 4096 of UTF-8", len(p), utf8.ValidString(p))
		}
	}
}

func TestEverNewProblemsStayWithinTheBudget(t *testing.T) {
	w := newWorld(t)
	for i := range day / (2 * interval) {
		w.problems = []Problem{problem(problemkind.CopiesWaiting, fmt.Sprint(int(i)), "a fault", "repair it")}
		w.pass(2 * interval)
	}
	if n := len(w.take()); n <= postBurst || n > postBurst+24 {
		t.Errorf("%d posts in a day, want %d to %d", n, postBurst+1, postBurst+24)
	}
}

func TestAFailedPostIsShownAndRepeated(t *testing.T) {
	w := newWorld(t, full())
	w.answer(http.StatusForbidden)
	w.expect(time.Hour)
	if got := w.watcher.Status().Posts; got.Failing < 10 || got.Failing > 20 || got.Reason != "the URL answered 403" {
		t.Errorf("figures = %+v, want 10 to 20 failures with 403", got)
	}
	w.answer(http.StatusOK)
	w.expect(time.Hour, isFull)
	if got := w.watcher.Status().Posts; got.Failing != 0 || got.Sent != 1 {
		t.Errorf("figures = %+v, want one sent and none failing", got)
	}
}

func TestAProblemThatEndsWhilePostsFailIsPostedOnce(t *testing.T) {
	w := newWorld(t, full())
	w.answer(http.StatusBadGateway)
	w.expect(time.Hour)
	w.problems = nil
	w.expect(time.Hour)
	w.answer(http.StatusOK)
	w.expect(day, "pi\n\nResolved before an alert could be sent: the disk is full")
}

func TestARestartRepeatsNothingAndWritesNothing(t *testing.T) {
	w := newWorld(t, full())
	w.expect(time.Minute, isFull)
	before, _ := os.Stat(w.options.StateFile)
	for range 5 {
		w.restart()
		w.expect(time.Hour)
	}
	if after, err := os.Stat(w.options.StateFile); err != nil || !os.SameFile(before, after) || !after.ModTime().Equal(before.ModTime()) {
		t.Errorf("the state file was written without a change (%v)", err)
	}
	w.options.AlertURL += "-new"
	w.restart()
	w.expect(time.Minute, isFull)
	w.problems = nil
	w.restart()
	w.expect(time.Minute, notFull)
}

func TestTheStateIsSavedWhereNoFileCanBeCreated(t *testing.T) {
	w := newWorld(t, full())
	// The name leaves no room for the longer name of a new file beside it.
	long := filepath.Join(t.TempDir(), strings.Repeat("a", 255))
	if err := os.Rename(w.options.StateFile, long); err != nil {
		t.Fatal(err)
	}
	w.options.StateFile = long
	w.restart()
	w.expect(time.Minute, isFull)
	w.restart()
	w.expect(time.Hour)
	if file, err := os.Stat(long); err != nil || file.Size() != reserved {
		t.Errorf("the file = %v, %v; want its %d bytes", file, err, reserved)
	}
}

func TestADamagedStateCountsAsEmpty(t *testing.T) {
	for _, text := range []string{"", "\x00\x00", `{"url":"URL","problems":[null,{"count":-4}]}`} {
		w := newWorld(t, full())
		if err := os.WriteFile(w.options.StateFile, []byte(strings.Replace(text, "URL", w.watcher.state.URL, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		w.restart()
		w.expect(time.Hour, isFull)
	}
}

func TestAClockThatJumpsNeitherRepeatsNorSilences(t *testing.T) {
	w := newWorld(t, full())
	w.expect(time.Hour, isFull)
	right := w.now
	w.now = time.Unix(0, 0)
	w.restart()
	w.expect(time.Hour)
	w.now = right
	w.expect(day)
	w.now = right.AddDate(-1, 0, 0)
	w.expect(week+day, stillFull)
}

func TestHeartbeatsAreSentOnlyWhileAllIsWell(t *testing.T) {
	w, alive := newWorld(t, full()), true
	w.options.AlertURL, w.options.HeartbeatURL = "", w.url
	w.options.Alive = func(context.Context) bool { return alive }
	w.restart()
	w.expect(3*interval, "GET", "GET", "GET")
	alive = false
	w.expect(time.Hour)
}

func TestSingleRoundsContinueFromTheFile(t *testing.T) {
	w := newWorld(t, full())
	once := func(wantErr bool, want ...string) {
		t.Helper()
		w.now = w.now.Add(time.Hour)
		err := New(w.options).Once(t.Context(), w.now)
		if got := w.take(); (err != nil) != wantErr || !slices.Equal(got, want) {
			t.Fatalf("Once = %v with the posts %q; want an error: %t, and %q", err, got, wantErr, want)
		}
	}
	w.answer(http.StatusNotFound)
	once(true)
	w.answer(http.StatusOK)
	once(false, isFull)
	once(false)
	w.problems = nil
	once(false, notFull)
	once(false)
}

func TestOneRelayPostsASharedProblem(t *testing.T) {
	w, taken := newWorld(t, full()), map[string]bool{}
	w.options.StateFile = ""
	w.options.TakeTurn = func(_ context.Context, event string) bool {
		defer func() { taken[event] = true }()
		return !taken[event]
	}
	relays := []*Watcher{New(w.options), New(w.options)}
	each := func(want ...string) {
		t.Helper()
		for _, w.watcher = range relays {
			w.pass(2 * interval)
		}
		w.expect(0, want...)
	}
	w.answer(http.StatusBadGateway)
	each()
	w.answer(http.StatusOK)
	each(isFull)
	w.problems = nil
	each(notFull)
}
