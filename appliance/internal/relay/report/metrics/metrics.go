// Package metrics writes the figures of a relay in the text format of Prometheus. They are the figures of holdmail
// status, so they contain no DID.
//
// The format is a few lines of text, and the client library of Prometheus would make the program larger
// by megabytes.
package metrics

import (
	"context"
	"net/http"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/report/problems"
	"github.com/holdmail/holdmail/appliance/status"
)

// maxAge is how long an answer is used again. Everyone who can connect may ask, and must not keep the
// relay busy.
const maxAge = 5 * time.Second

// handler answers GET /metrics.
type handler struct {
	status func(context.Context) status.Snapshot

	mu   sync.Mutex // guards text and its time; held while the figures are collected
	text []byte
	time time.Time
}

// NewHandler returns a handler for GET /metrics with the figures that status collects.
func NewHandler(status func(context.Context) status.Snapshot) http.Handler {
	calls := http.NewServeMux()
	calls.Handle("GET /metrics", &handler{status: status})
	return calls
}

// ServeHTTP implements http.Handler.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write(h.recent(r.Context())) // fails if the client has gone
}

// recent returns the figures of the last seconds. It returns nil if ctx has ended.
func (h *handler) recent(ctx context.Context) []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.text != nil && time.Since(h.time) < maxAge {
		return h.text
	}
	snapshot := h.status(ctx)
	if ctx.Err() != nil {
		return nil // the snapshot may be empty
	}
	h.text = format(snapshot)
	h.time = time.Now()
	return h.text
}

// format returns a snapshot as text for Prometheus.
func format(s status.Snapshot) []byte {
	var t text
	t.gauge("holdmail_info", "The version of the relay.", 1, "version", s.Version)
	t.gauge("holdmail_start_time_seconds", "When the relay started, in Unix time.", s.Time.Unix()-s.UptimeSeconds)
	t.gauge("go_goroutines", "Number of goroutines.", int64(runtime.NumGoroutine()))
	t.problems(problems.Of(s))
	t.gauge("holdmail_clock_synchronised", "1 if the clock is synchronised.", number(s.ClockSynced))
	t.store(s.Store)
	if s.Backup != nil {
		t.gauge("holdmail_last_backup_time_seconds", "When the last backup was made, in Unix time.", s.Backup.Time.Unix())
	}
	t.traffic(s)
	t.losses(s.Losses)
	t.targets(s.Targets)
	t.notifications(s.Notifications)
	t.services(s)
	return t.Bytes()
}

func (t *text) problems(all []status.Problem) {
	t.gauge("holdmail_problems", "What is wrong, according to holdmail doctor.", int64(len(all)))
	t.family("holdmail_problem_checked_time_seconds", "gauge", "When a check has last found a problem, in Unix time.")
	for _, p := range all {
		t.sample("holdmail_problem_checked_time_seconds", p.Checked.Unix(), "kind", p.Kind, "subject", p.Subject)
	}
}

// traffic adds what the relay has accepted, refused and could not send on.
func (t *text) traffic(s status.Snapshot) {
	t.counter("holdmail_deposits_total", "Envelopes and webhooks that the relay has accepted.", s.History.TotalDeposits)
	t.counter("holdmail_refusals_total", "Requests that the relay has refused, or failed to answer.", s.History.TotalRefusals)
	t.family("holdmail_refusals_last_hour", "gauge", "Refused requests of the last hour by their reason, without those from before the start.")
	for _, r := range s.Refusals {
		t.sample("holdmail_refusals_last_hour", r.Count, "status", strconv.Itoa(r.Status), "reason", r.Reason)
	}
	t.family("holdmail_dead_letters", "gauge", "Messages that could not be sent on, by the reason.")
	for _, d := range s.DeadLetters {
		t.sample("holdmail_dead_letters", d.Count, "reason", d.Reason)
	}
}

// services adds the state of the parts that only some relays have.
func (t *text) services(s status.Snapshot) {
	if o := s.OpenPayload; o != nil && o.Problem == "" {
		t.gauge("holdmail_openpayload_dids", "DIDs in the directory of OpenPayload.", o.DIDs)
		t.gauge("holdmail_openpayload_dids_limit", "Maximum of holdmail_openpayload_dids.", o.MaxDIDs)
		t.gauge("holdmail_openpayload_bytes", "Size of the OpenPayload messages.", o.Bytes)
		t.gauge("holdmail_openpayload_limit_bytes", "Maximum of holdmail_openpayload_bytes.", o.MaxBytes)
	}
	if w := s.Webhooks; w != nil && w.Problem == "" {
		t.gauge("holdmail_webhook_deliveries", "Webhook deliveries that wait for home computers.", w.Deliveries)
		t.gauge("holdmail_webhook_deliveries_limit", "Maximum of holdmail_webhook_deliveries.", w.MaxDeliveries)
		t.family("holdmail_webhook_computer_deliveries", "gauge", "Webhook deliveries that wait for each of several home computers.")
		for _, c := range w.Computers {
			t.sample("holdmail_webhook_computer_deliveries", c.Deliveries, "key", c.Key)
		}
	}
	if g := s.Gatekeeper; isTested(g) {
		t.gauge("holdmail_gatekeeper_up", "0 if the Gatekeeper did not answer the last request.", number(g.Problem == ""))
	}
	if n := s.Node; isTested(n) {
		t.gauge("holdmail_node_up", "1 if the Archon node has answered lately, and passed its last test.", number(n.Problem == ""))
	}
	if s.Tor != nil && s.Tor.Proxy != "" {
		t.gauge("holdmail_tor_up", "1 if the relay can reach Tor.", number(s.Tor.ProxyProblem == ""))
	}
	t.family("holdmail_certificate_expiry_seconds", "gauge", "When a certificate expires, in Unix time.")
	for _, c := range s.Certificates {
		if c.Expires != nil {
			t.sample("holdmail_certificate_expiry_seconds", c.Expires.Unix(), "domain", c.Domain)
		}
	}
}

func (t *text) store(s status.Store) {
	t.gauge("holdmail_accepts_mail", "0 if the relay refuses new mail, or some of it.", number(s.Problem == ""))
	t.gauge("holdmail_damaged", "Messages, and parts of the file, that the relay has found damaged since its start.", int64(s.Damaged))
	t.gauge("holdmail_mailboxes", "Mailboxes with mail.", int64(s.Mailboxes))
	t.gauge("holdmail_messages", "Messages in all mailboxes.", s.Messages)
	t.gauge("holdmail_messages_limit", "Maximum of holdmail_messages.", s.MaxMessages)
	t.gauge("holdmail_mail_bytes", "Size of all messages.", s.Bytes)
	t.gauge("holdmail_mail_limit_bytes", "Maximum of holdmail_mail_bytes.", s.MaxBytes)
	if s.Oldest != nil {
		t.gauge("holdmail_oldest_message_time_seconds", "When the oldest message arrived, in Unix time.", s.Oldest.Unix())
	}
	t.gauge("holdmail_policy_bytes", "Size of all delivery policies.", s.Policies.Bytes)
	t.gauge("holdmail_policy_limit_bytes", "Maximum of holdmail_policy_bytes.", s.Policies.MaxBytes)
	t.counter("holdmail_policies_evicted_total", "Unused delivery policies that have made room for others.", int64(s.Policies.Evicted))
	t.gauge("holdmail_database_bytes", "Size of the database.", s.FileBytes)
	t.gauge("holdmail_database_free_bytes", "Part of the database that is free for new mail.", s.FreeBytes)
	if s.Disk != nil {
		t.gauge("holdmail_disk_free_bytes", "Free space on the disk of the database.", s.Disk.FreeBytes)
		t.gauge("holdmail_disk_floor_bytes", "Free space that mail leaves to other programs.", s.Disk.FloorBytes)
	}
}

// number returns 1 for true.
func number(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// isTested reports whether a node or a Gatekeeper has answered or failed since the start.
func isTested(g *status.Gatekeeper) bool {
	if g == nil {
		return false
	}
	return g.Answered != nil || g.Problem != ""
}
