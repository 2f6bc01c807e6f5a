package pullcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestPullOnceAlertsOnceAndShowsAFailure(t *testing.T) {
	f, _ := homeWithLosses(t)
	posts := make(chan string, 9)
	var broken atomic.Bool
	phone := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if broken.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		text, _ := io.ReadAll(r.Body)
		posts <- string(text)
	}))
	defer phone.Close()
	d := Check{Flags: f, Exec: os.Args[0]}
	c := Pull{Flags: f, targetFlags: d.targetFlags, LogMax: 1 << 20, LogDays: logAge{days: 7}, LedgerMax: 1 << 20, Once: true, AlertURL: phone.URL + "/secret-topic"}
	for i, tt := range []struct {
		broken, dismiss bool
		want            string
	}{{broken: true}, {want: "Problem: hook app: deliveries that expired"}, {dismiss: true}, {}, {}} {
		broken.Store(tt.broken)
		if err := c.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := ""
		for len(posts) > 0 {
			got += <-posts
		}
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("run %d has posted %q, want %q", i, got, tt.want)
		}
		found, err := d.Findings(t.Context(), false)
		if err != nil {
			t.Fatal(err)
		}
		if last := found[len(found)-1].Text; strings.Contains(last, "could not send an alert") != tt.broken || strings.Contains(last, "secret-topic") {
			t.Errorf("after run %d, doctor ends with %q; want a failed alert = %v, without its URL", i, last, tt.broken)
		}
		if tt.dismiss {
			if err := d.Dismiss(t.Context(), found); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestTheHeartbeatNeedsARelayThatAnswersAndNoAlerts(t *testing.T) {
	f, _ := homeWithLosses(t)
	var beats atomic.Int32
	monitor := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { beats.Add(1) }))
	defer monitor.Close()
	c := Pull{Flags: f, Exec: os.Args[0], LogMax: 1 << 20, LogDays: logAge{days: 7}, LedgerMax: 1 << 20, Once: true, HeartbeatURL: monitor.URL}
	if err := c.Run(t.Context()); err != nil || beats.Load() != 1 {
		t.Fatalf("got %v and %d heartbeats, want one", err, beats.Load())
	}
	c.Relay = "http://" + porttest.Closed(t)
	if err := c.Run(t.Context()); err == nil || beats.Load() != 1 {
		t.Errorf("without a relay: got %v and %d heartbeats, want an error and no further one", err, beats.Load())
	}
}

func TestAlertsThatLeaveTheNetworkUseTheirProxyAndNameNoMachine(t *testing.T) {
	f, _ := homeWithLosses(t)
	posts := make(chan string, 9)
	tor := wallettest.StartTor(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		posts <- string(text)
	}))
	c := Pull{Flags: f, Exec: os.Args[0], LogMax: 1 << 20, LogDays: logAge{days: 7}, LedgerMax: 1 << 20, Once: true}
	c.AlertURL, c.AlertSocks = "http://push.example/topic", tor
	if err := c.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(posts) != 1 {
		t.Fatalf("%d posts have come through the proxy, want one", len(posts))
	}
	if post := <-posts; !strings.HasPrefix(post, "holdmail pull\n") {
		t.Errorf("the post is %q, want no name of a machine", post)
	}
}
