package appliance

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/owners"
	"github.com/holdmail/holdmail/appliance/status"
)

// startUnwatched starts a relay whose rounds of alerts the test makes. change may alter its figures.
func startUnwatched(t *testing.T, c config.Config, change func(*status.Snapshot)) (relay *Appliance) {
	t.Helper()
	_, stop := start(t, c, func(a *Appliance) {
		relay, a.alerts.run, a.problems.Booted = a, func(context.Context) {}, time.Time{}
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

func TestAnOnionRelayWithoutAProxySaysThatItSendsNothing(t *testing.T) {
	c := testConfig(t)
	c.OnionName, c.AlertURL = strings.Repeat("a", 56)+".onion", "https://push.invalid/topic"
	c.Mailboxes.File = filepath.Join(t.TempDir(), "owners")
	if err := owners.Allow(c.Mailboxes.File, "did:cid:ann", "https://push.invalid/ann"); err != nil {
		t.Fatal(err)
	}
	found := startUnwatched(t, c, func(*status.Snapshot) {}).problems.Status(t.Context()).Problems
	for _, want := range []string{"no alert can be sent", "notifications to the URLs of owners cannot be sent"} {
		if !slices.ContainsFunc(found, func(p status.Problem) bool { return strings.Contains(p.Text, want) }) {
			t.Errorf("problems = %+v, want %q", found, want)
		}
	}
	if got, want := alertOptions(c).Name, "holdmail relay "+c.OnionName; got != want {
		t.Errorf("name = %q, want %q", got, want)
	}
}

func TestOnlyARelayWithoutAnotherPublicAddressHidesBehindTor(t *testing.T) {
	onion := strings.Repeat("a", 56) + ".onion"
	for _, tt := range []struct {
		onion, public, domain string
		want                  bool
	}{
		{onion: onion, want: true},
		{onion: onion, public: "http://pi.lan:4236", want: true},
		{onion: onion, public: "https://192.168.1.20", domain: "pi.home.arpa", want: true},
		{public: "http://" + onion, want: true},
		{onion: onion, public: "https://relay.example"},
		{onion: onion, domain: "relay.example"},
		{public: "http://pi.lan:4236"},
		{},
	} {
		c := config.Config{OnionName: tt.onion, PublicURL: tt.public}
		c.HTTPS.Domains = strings.Fields(tt.domain)
		if got := wayOut(c).OnlyTor; got != tt.want {
			t.Errorf("%+v: OnlyTor = %t", tt, got)
		}
	}
}

func TestAFullRelayStopsItsHeartbeatAndCanBeFetchedFrom(t *testing.T) {
	c := testConfig(t)
	c.DiskFloor = 1 << 50
	a := startUnwatched(t, c, func(*status.Snapshot) {})
	relay, err := client.New("http://" + a.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if a.canStoreMail(t.Context()) || relay.Health(t.Context()) == nil {
		t.Error("the relay says that it can store mail")
	}
	if err := relay.FetchHealth(t.Context()); err != nil {
		t.Errorf("FetchHealth = %v, want nil", err)
	}
	if err := a.stores.Close(); err != nil || relay.FetchHealth(t.Context()) == nil {
		t.Errorf("FetchHealth = nil after the store was closed (%v), want an error", err)
	}
}
