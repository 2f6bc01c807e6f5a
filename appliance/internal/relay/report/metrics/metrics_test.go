package metrics

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// full returns the figures of a relay that uses everything.
func full() status.Snapshot {
	now := time.Unix(1_800_000_000, 0)
	return status.Snapshot{
		Time: now, Version: "v1.4.0", UptimeSeconds: 60, Endpoint: "https://relay.example",
		Store:         status.Store{File: "a", Messages: 12, Bytes: 3400, MaxBytes: 10_000, Oldest: &now, Disk: &status.Disk{FreeBytes: 99, FloorBytes: 32}},
		Webhooks:      &status.Webhooks{Deliveries: 4},
		Backup:        &status.Backup{Time: now},
		Gatekeeper:    &status.Gatekeeper{Answered: &now},
		Node:          &status.Gatekeeper{Answered: &now},
		Tor:           &status.Tor{Proxy: "127.0.0.1:9050", ProxyProblem: "refused"},
		Certificates:  []status.Certificate{{Domain: "a.example", Expires: &now}, {Domain: "b.example"}},
		Notifications: []status.Notifications{{Of: status.ListedURLs, Sent: 5, Failed: 3, Failing: 1}, {Of: status.ClientURLs, Failed: 9, Failing: 4}},
		History:       status.History{TotalDeposits: 7, TotalRefusals: 9},
		Refusals:      []status.Refusal{{Status: 429, Reason: "a \"quoted\"\nline \\ \xff", Count: 120}, {Reason: "other reasons", Count: 1}},
		DeadLetters:   []status.DeadLetters{{Reason: "the endpoint answered 403", Count: 2}},
		Targets:       []status.Target{{Name: "https://b.example", Waiting: 3, Since: &now, Failed: 2, Reason: "down", LastFailure: &now, Failing: true}},
	}
}

func TestFormatNamesEachOfSeveralHomeComputers(t *testing.T) {
	s := status.Snapshot{Webhooks: status.AllWebhooks([]status.Webhooks{{Key: "a1", Deliveries: 3, MaxDeliveries: 10}, {Key: "b2", Deliveries: 4, MaxDeliveries: 10}})}
	got := string(format(s))
	for _, want := range []string{
		`holdmail_webhook_deliveries 7`, `holdmail_webhook_deliveries_limit 20`,
		`holdmail_webhook_computer_deliveries{key="a1"} 3`, `holdmail_webhook_computer_deliveries{key="b2"} 4`,
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("the text does not contain %s:\n%s", want, got)
		}
	}
}

func TestFormat(t *testing.T) {
	got := string(format(full()))
	for _, want := range []string{
		`holdmail_info{version="v1.4.0"} 1`,
		`holdmail_start_time_seconds 1799999940`,
		`holdmail_notifications_sent_total{of="owners"} 5`,
		`holdmail_notifications_failed_total{of="clients"} 9`,
		`holdmail_notifications_failing{of="owners"} 1`,
		`holdmail_problems 8`, // the clock, the owners' notifications, Tor, a certificate that is missing and one that expires now, copies that wait and that have failed, a dead letter
		`holdmail_target_waiting{target="https://b.example"} 3`,
		`holdmail_target_waiting_since_seconds{target="https://b.example"} 1800000000`,
		`holdmail_target_failed{target="https://b.example"} 2`,
		`holdmail_target_last_failure_seconds{target="https://b.example",reason="down"} 1800000000`,
		`holdmail_target_failing{target="https://b.example"} 1`,
		`holdmail_policies_evicted_total 0`,
		`holdmail_messages 12`,
		`holdmail_mail_bytes 3400`,
		"# TYPE holdmail_deposits_total counter\nholdmail_deposits_total 7",
		`holdmail_refusals_total 9`,
		`holdmail_last_backup_time_seconds 1800000000`,
		`holdmail_refusals_last_hour{status="429",reason="a \"quoted\"\nline \\ ?"} 120`,
		`holdmail_refusals_last_hour{status="0",reason="other reasons"} 1`,
		`holdmail_dead_letters{reason="the endpoint answered 403"} 2`,
		`holdmail_webhook_deliveries 4`,
		`holdmail_gatekeeper_up 1`,
		`holdmail_node_up 1`,
		`holdmail_tor_up 0`,
		`holdmail_certificate_expiry_seconds{domain="a.example"} 1800000000`,
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("the text does not contain %s", want)
		}
	}
	if t.Failed() {
		t.Log(got)
	}
}

// Prometheus refuses an answer in which a line has another form, or a metric appears twice.
func TestEveryLineIsValid(t *testing.T) {
	line := regexp.MustCompile(`^(# HELP ([a-z_]+) [^\n]+|# TYPE ([a-z_]+) (gauge|counter)|([a-z_]+)(\{[a-z]+="([^"\\]|\\["\\n])*"(,[a-z]+="([^"\\]|\\["\\n])*")*\})? -?[0-9]+)\n$`)
	for _, s := range []status.Snapshot{full(), {}, {Losses: someLosses()}} {
		seen := map[string]bool{}
		for l := range strings.Lines(string(format(s))) {
			if !line.MatchString(l) || seen[l] {
				t.Errorf("invalid or repeated: %q", l)
			}
			seen[l] = true
		}
	}
}

func TestManyRequestsShareAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		collected := 0
		h := NewHandler(func(context.Context) status.Snapshot {
			collected++
			return full()
		})
		get := func(ctx context.Context) string {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/metrics", nil))
			return w.Body.String()
		}
		left, leave := context.WithCancel(t.Context())
		leave()
		get(left) // must not become the answer for others
		for range 10 {
			if got := get(t.Context()); !strings.Contains(got, "holdmail_info") {
				t.Errorf("got %q", got)
			}
		}
		if collected != 2 {
			t.Errorf("the figures were collected %d times, want twice", collected)
		}
		time.Sleep(maxAge)
		if get(t.Context()); collected != 3 {
			t.Errorf("after %v the figures are old", maxAge)
		}
	})
}

func TestTheDashboardShowsMetricsThatExist(t *testing.T) {
	text, err := os.ReadFile("../../../../../packaging/grafana/holdmail.json")
	if err != nil {
		t.Fatal(err)
	}
	if !json.Valid(text) {
		t.Error("the dashboard is not JSON")
	}
	names := regexp.MustCompile(`holdmail_[a-z_]+`).FindAllString(string(text), -1)
	if len(names) == 0 {
		t.Error("the dashboard shows nothing")
	}
	for _, name := range names {
		if !strings.Contains(string(format(full())), "\n# TYPE "+name+" ") {
			t.Errorf("the dashboard shows %s, which does not exist", name)
		}
	}
}

func TestANodeIsNeitherUpNorDownBeforeItsFirstAnswerOrFailure(t *testing.T) {
	if got := string(format(status.Snapshot{Node: &status.Gatekeeper{}, Gatekeeper: &status.Gatekeeper{}})); strings.Contains(got, "_up ") {
		t.Errorf("the text has a metric for them:\n%s", got)
	}
	if got := string(format(status.Snapshot{Node: &status.Gatekeeper{Problem: "down"}})); !strings.Contains(got, "\nholdmail_node_up 0\n") {
		t.Errorf("the text does not say that the node is down:\n%s", got)
	}
}
