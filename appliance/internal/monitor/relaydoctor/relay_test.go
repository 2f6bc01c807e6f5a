package relaydoctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
	"github.com/holdmail/holdmail/appliance/status"
)

var now = time.Date(2026, 5, 4, 15, 30, 0, 0, time.UTC)

// in returns the time after a duration.
func in(d time.Duration) *time.Time {
	t := now.Add(d)
	return &t
}

// healthy returns the figures of a relay that uses everything and has no problem. Some figures are at the
// last value that is not one.
func healthy() status.Snapshot {
	return status.Snapshot{
		Time: now, Version: "v1.4.0", Endpoint: "https://relay.example/didcomm", ClockSynced: true,
		Store: status.Store{
			File: "/data/holdmail.db", Messages: 79, MaxMessages: 100, Bytes: 799, MaxBytes: 1000,
			Disk: &status.Disk{FreeBytes: 33, FloorBytes: 32},
		},
		Webhooks:     &status.Webhooks{Deliveries: 79, MaxDeliveries: 100, Bytes: 799, MaxBytes: 1000, Oldest: in(-24 * time.Hour)},
		Backup:       &status.Backup{Time: *in(-7 * 24 * time.Hour)},
		Gatekeeper:   &status.Gatekeeper{URL: "http://localhost:4224", Answered: in(-time.Minute)},
		Tor:          &status.Tor{Proxy: "127.0.0.1:9050"},
		Certificates: []status.Certificate{{Domain: "relay.example", Starts: in(-35 * 24 * time.Hour), Expires: in(7 * 24 * time.Hour)}},
		Refusals:     []status.Refusal{{Status: 429, Reason: "mailbox full", Count: 9}},
	}
}

func TestRelayFindsEachProblem(t *testing.T) {
	for _, tt := range []struct {
		want, do string // parts of the finding
		breakIt  func(s *status.Snapshot)
	}{
		{"the clock is not synchronised", "timedatectl", func(s *status.Snapshot) { s.ClockSynced = false }},
		{"the disk with /data/holdmail.db is full", "delete files", func(s *status.Snapshot) { s.Store.Disk.FreeBytes, s.Store.Problem = 32, "the disk is full" }},
		{"new mail is refused: the mailboxes are full", "MAX_TOTAL_BYTES", func(s *status.Snapshot) { s.Store.Problem, s.Store.Full = "the mailboxes are full", "limit" }},
		{"new mail is refused: the database cannot be used now", "docs/redis.md", func(s *status.Snapshot) {
			s.Store.Server, s.Store.Problem, s.Store.Failing = "redis://localhost", "the database cannot be used now", true
		}},
		{"mail takes 80% of its limit", "MAX_TOTAL_BYTES", func(s *status.Snapshot) { s.Store.Bytes = 800 }},
		{"the number of envelopes is at 80%", "MAX_MESSAGES", func(s *status.Snapshot) { s.Store.Messages = 80 }},
		{"2 delivery policies are damaged", "holdmail policy show", func(s *status.Snapshot) { s.Store.Policies.Ignored = 2 }},
		{"in memory only", "ARCHON_DIDCOMM_DB", func(s *status.Snapshot) { s.Store.File, s.Store.Disk = "", nil }},
		{"does not know its own address", "holdmail tor --write", func(s *status.Snapshot) { s.Endpoint = "" }},
		{"there is no certificate for relay.example yet", "port 443", func(s *status.Snapshot) { s.Certificates[0].Expires = nil }},
		{"the certificate for relay.example has expired", "port 443", func(s *status.Snapshot) { s.Certificates[0].Expires = in(0) }},
		{"expires on 2026-05-11, and has not been renewed", "port 443", func(s *status.Snapshot) { s.Certificates[0].Expires = in(7*24*time.Hour - time.Second) }},
		{"Tor cannot be reached: refused", "restart tor", func(s *status.Snapshot) { s.Tor.ProxyProblem = "refused" }},
		{"the Gatekeeper does not answer: refused", "ARCHON_GATEKEEPER_URL", func(s *status.Snapshot) { s.Gatekeeper.Problem = "refused" }},
		{"cannot be counted: closed", "log", func(s *status.Snapshot) { s.Webhooks.Problem = "closed" }},
		{"the queue of webhook deliveries is nearly full", "on the home computer", func(s *status.Snapshot) { s.Webhooks.Deliveries = 80 }},
		{"the queue of webhook deliveries is nearly full", "on the home computer", func(s *status.Snapshot) { s.Webhooks.Bytes = 800 }},
		{"the queue of webhook deliveries for key b2 is nearly full", "on the home computer", func(s *status.Snapshot) {
			s.Webhooks = status.AllWebhooks([]status.Webhooks{{Key: "a1", MaxDeliveries: 100, MaxBytes: 100}, {Key: "b2", Deliveries: 80, MaxDeliveries: 100, MaxBytes: 100}})
		}},
		{"for more than a day", "pair again, replace the old code in CONCH_RELAY_SETUP", func(s *status.Snapshot) { s.Webhooks.Oldest = in(-24*time.Hour - 1) }},
		{"could not be sent on: 2; the endpoint answered 403", "delivery policy", func(s *status.Snapshot) {
			s.DeadLetters = []status.DeadLetters{{Reason: "the endpoint answered 403", Count: 2}}
		}},
		{"because of an error in the relay: 3", "log", func(s *status.Snapshot) { s.Refusals[0] = status.Refusal{Status: 500, Count: 3} }},
		{"the last backup is from 2026-04-27", "holdmail backup", func(s *status.Snapshot) { s.Backup.Time = *in(-7*24*time.Hour - 1) }},
		{"in the future", "holdmail backup", func(s *status.Snapshot) { s.Backup.Time = *in(2 * time.Hour) }},
		{"names a program that does not exist", "without a path", func(s *status.Snapshot) { s.BackupUnit = &status.BackupUnit{Result: "exit-code", Exit: "203"} }},
		{"backup has failed: systemd reports exit-code 1", "disk is mounted", func(s *status.Snapshot) { s.BackupUnit = &status.BackupUnit{Result: "exit-code", Exit: "1"} }},
		{"none has ever succeeded", "start holdmail-backup", func(s *status.Snapshot) { s.Backup, s.BackupUnit = nil, &status.BackupUnit{Enabled: true} }},
		{"a.onion is in no backup", "setup --backups", func(s *status.Snapshot) { s.UnsavedOnion = "a.onion" }},
		{"still runs v1.4.0", "restart holdmail", func(s *status.Snapshot) { s.Replaced = "/usr/local/bin/holdmail" }},
	} {
		t.Run(tt.want, func(t *testing.T) {
			s := healthy()
			tt.breakIt(&s)
			doctortest.WantOnly(t, relaydoctor.Check(s), tt.want, tt.do)
		})
	}
}

func TestRelayFindsNothingWrongWithAHealthyRelay(t *testing.T) {
	unused := healthy()
	unused.Backup, unused.Webhooks, unused.Tor, unused.Certificates, unused.Gatekeeper = nil, nil, nil, nil, &status.Gatekeeper{}
	for _, s := range []status.Snapshot{healthy(), unused} {
		if got := doctortest.Wrong(relaydoctor.Check(s)); len(got) > 0 {
			t.Errorf("findings: %+v", got)
		}
	}
}

// A wrong clock keeps Tor from starting, and a restart is useful only after everything else.
func TestCausesComeBeforeWhatTheyCause(t *testing.T) {
	s := healthy()
	s.Replaced, s.Tor.ProxyProblem, s.Certificates[0].Expires, s.ClockSynced = "/usr/local/bin/holdmail", "refused", nil, false
	got := doctortest.Wrong(relaydoctor.Check(s))
	for i, want := range []string{"clock", "certificate", "Tor", "installed"} {
		if len(got) != 4 || !strings.Contains(got[i].Text, want) {
			t.Fatalf("findings: %+v; want one about %q at place %d", got, want, i)
		}
	}
}
