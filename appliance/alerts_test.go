package appliance

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/internal/alert"
	"github.com/holdmail/holdmail/appliance/status"
)

// startUnwatched starts a relay whose rounds of alerts the test makes. change may alter its figures.
func startUnwatched(t *testing.T, c config.Config, change func(*status.Snapshot)) (relay *Appliance) {
	t.Helper()
	_, stop := start(t, c, func(a *Appliance) {
		relay, a.alerts.run, a.alerts.booted = a, func(context.Context) {}, time.Time{}
		a.figures = func(ctx context.Context) status.Snapshot {
			s := a.snapshot(ctx)
			change(&s)
			return s
		}
	})
	t.Cleanup(stop)
	return relay
}

func TestTheRelayPostsItsProblemsAndSendsHeartbeats(t *testing.T) {
	calls := make(chan string, 100)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/didcomm/health" {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		calls <- r.Method + " " + string(text)
	}))
	defer service.Close()
	c := testConfig(t)
	c.AlertURL, c.HeartbeatURL, c.PublicURL = service.URL+"/alerts", service.URL+"/beat", service.URL
	a := startUnwatched(t, c, func(s *status.Snapshot) { s.ClockSynced = false })
	a.alerts.watcher.Round(t.Context(), a.alerts.watcher.Round(t.Context(), time.Now()))
	if len(calls) != 2 || <-calls != "GET " {
		t.Fatalf("%d calls remain, want a heartbeat and then a post", len(calls))
	}
	post := <-calls
	for _, want := range []string{"POST holdmail relay 127.0.0.1:", "Problem: the clock is not synchronised", "timedatectl", c.Endpoint()} {
		if !strings.Contains(post, want) {
			t.Errorf("the post is %q, want %q in it", post, want)
		}
	}
	if got := a.snapshot(t.Context()).Alerts; got.Posts.Sent != 1 || got.Heartbeat.Sent != 1 {
		t.Errorf("figures = %+v and %+v, want one sent of each", got.Posts, got.Heartbeat)
	}
}

func TestWhatTakesAWhileAfterABootIsUnsureUntilThen(t *testing.T) {
	c := testConfig(t)
	c.AlertURL = "http://127.0.0.1/unused"
	a := startUnwatched(t, c, func(s *status.Snapshot) {
		s.ClockSynced, s.Certificates = false, []status.Certificate{{Domain: "relay.invalid"}}
	})
	now := a.counters.started
	a.alerts.booted = now
	for at, want := range map[time.Time]int{now: 2, now.Add(settleTime): 0} {
		found, _ := a.checkFigures(t.Context(), at)
		if unsure := slices.DeleteFunc(found, func(p alert.Problem) bool { return !p.Unsure }); len(unsure) != want {
			t.Errorf("unsure after %v: %+v, want %d", at.Sub(now), unsure, want)
		}
	}
	if found, complete := a.checkAddresses(t.Context(), now); found != nil || complete {
		t.Errorf("checkAddresses = %v, %t; want no test before there is a certificate", found, complete)
	}
}

func TestOnlyProblemsOfTheStoreAreShared(t *testing.T) {
	c := testConfig(t)
	c.AlertURL = "http://127.0.0.1/unused"
	a := startUnwatched(t, c, func(s *status.Snapshot) { s.ClockSynced, s.Store.Messages = false, s.Store.MaxMessages })
	found, _ := a.checkFigures(t.Context(), time.Now())
	shared := slices.DeleteFunc(found, func(p alert.Problem) bool { return !p.Shared })
	if len(shared) != 1 || !strings.Contains(shared[0].Text, "number of messages") {
		t.Errorf("shared problems = %+v, want the number of messages", shared)
	}
}

func TestAnOnionRelayWithoutAProxySaysThatItSendsNothing(t *testing.T) {
	c := testConfig(t)
	c.OnionName, c.AlertURL = strings.Repeat("a", 56)+".onion", "https://push.invalid/topic"
	a := startUnwatched(t, c, func(*status.Snapshot) {})
	saysSo := func(f doctor.Finding) bool { return f.Wrong() && strings.Contains(f.Text, "no alert can be sent") }
	if found := doctor.Relay(a.snapshot(t.Context())); !slices.ContainsFunc(found, saysSo) {
		t.Errorf("findings = %+v, want one about alerts", found)
	}
	if got, want := alertOptions(c).Name, "holdmail relay "+c.OnionName; got != want {
		t.Errorf("name = %q, want %q", got, want)
	}
}

func TestAFullDiskStopsTheHeartbeat(t *testing.T) {
	c := testConfig(t)
	c.DiskFloor = 1 << 50
	if a := startUnwatched(t, c, func(*status.Snapshot) {}); a.canStoreMail(t.Context()) || a.alerts.watcher != nil {
		t.Errorf("canStoreMail = %t with the watcher %v, want false and none", a.canStoreMail(t.Context()), a.alerts.watcher)
	}
}
