package problems

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/dismissals"
	"github.com/holdmail/holdmail/appliance/status"
)

// watched is a Collector whose relay has one address.
type watched struct {
	*Collector
	t     *testing.T
	start time.Time
	dead  atomic.Bool
	calls atomic.Int64
	alter func(*status.Snapshot)
}

func newWatched(t *testing.T) *watched {
	w := &watched{t: t, start: time.Now(), alter: func(*status.Snapshot) {}}
	server := httptest.NewServer(http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
		w.calls.Add(1)
		if w.dead.Load() {
			answer.WriteHeader(http.StatusBadGateway)
			return
		}
		io.WriteString(answer, `{"check":"`+r.FormValue("check")+`","self":true}`)
	}))
	t.Cleanup(server.Close)
	none, _ := dismissals.Open("")
	w.Collector = New(Options{
		Figures: func(context.Context) status.Snapshot {
			s := status.Snapshot{Time: w.start, Endpoint: server.URL, ClockSynced: true, Store: status.Store{File: "mail.db"}, Dismissed: none.All()}
			w.alter(&s)
			return s
		},
		Probe: func(context.Context) {}, Notified: func() (_, _ []string) { return nil, nil }, Dismissals: none, Booted: w.start, Started: w.start,
	})
	return w
}

// want checks at a time after the start, and expects problems of these kinds. An unsure one ends in a question mark.
func (w *watched) want(after time.Duration, want ...string) {
	w.t.Helper()
	var got []string
	for _, p := range w.Check(w.t.Context(), w.start.Add(after), false).Problems {
		if p.Unsure {
			p.Kind += "?"
		}
		got = append(got, p.Kind)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("after %v the problems are %q, want %q", after, got, want)
	}
}

func TestAddressesAreCalledHourlyWhileWatchedAndAtEachCheckWhileTheyFail(t *testing.T) {
	w := newWatched(t)
	if w.want(0); w.calls.Load() != 0 {
		t.Fatal("the address was called although nobody watches")
	}
	w.Watch()
	for at := time.Duration(0); at < 24*time.Hour; at += 5 * time.Minute {
		w.want(at)
	}
	if got := w.calls.Load(); got != 24 {
		t.Errorf("%d calls in a day, want 24", got)
	}
	w.dead.Store(true)
	w.want(24*time.Hour, "address-unreachable?")
	w.want(24*time.Hour+5*time.Minute, "address-unreachable")
	if got := w.Status(t.Context()).Problems; len(got) != 1 || !got[0].Checked.Equal(w.start.Add(24*time.Hour+5*time.Minute)) {
		t.Errorf("the status has %+v, want the address with the time of its call", got)
	}
	w.dead.Store(false)
	w.want(24*time.Hour + 6*time.Minute)
}

func TestRefreshCallsTheAddressesBetweenTwoChecks(t *testing.T) {
	w := newWatched(t)
	w.Watch()
	w.want(0)
	w.dead.Store(true)
	ctx, stop := context.WithCancel(t.Context())
	var g sync.WaitGroup
	g.Go(func() { w.Run(ctx) })
	w.Refresh()
	for len(w.Status(ctx).Problems) == 0 { // the timeout of the tests ends this
		time.Sleep(time.Millisecond)
	}
	stop()
	g.Wait()
}

func TestWhatTakesAWhileAfterABootIsUnsureUntilThen(t *testing.T) {
	w := newWatched(t)
	w.Watch()
	w.dead.Store(true)
	w.alter = func(s *status.Snapshot) {
		s.ClockSynced, s.Certificates = false, []status.Certificate{{Domain: "relay.invalid"}}
	}
	w.want(0, "clock-unsynchronised?", "certificate-missing?", "address-unreachable?")
	w.want(10*time.Minute, "clock-unsynchronised", "certificate-missing", "address-unreachable")
}

func TestOnlyTheThirdFailedHeartbeatIsPosted(t *testing.T) {
	w := newWatched(t)
	w.Watch()
	for failing, want := range map[int]string{2: "call-fails?", 3: "call-fails"} {
		w.alter = func(s *status.Snapshot) {
			s.Alerts = &status.Alerts{Posts: &status.Calls{Failing: 9}, Heartbeat: &status.Calls{Failing: failing}}
		}
		w.want(0, "call-fails?", want)
	}
}
