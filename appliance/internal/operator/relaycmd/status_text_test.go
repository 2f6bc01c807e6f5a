package relaycmd

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestStatusText(t *testing.T) {
	now := time.Date(2026, 5, 4, 15, 0, 0, 0, time.UTC)
	ago := func(d time.Duration) *time.Time { at := now.Add(-d); return &at }
	full := status.Snapshot{
		Time: now, Version: "v1.4.0", UptimeSeconds: 3*24*3600 + 5, Replaced: "/usr/local/bin/holdmail",
		Address: "0.0.0.0:4236", Endpoint: "https://relay.example/didcomm",
		Addresses: []status.Address{{Kind: status.Domain, URL: "https://relay.example/didcomm"}, {Kind: status.Onion, URL: "http://abc.onion/didcomm"}},
		Access:    &status.Access{Owners: 3},
		Store: status.Store{
			Mailboxes: 3, Messages: 12, MaxMessages: 500_000, Bytes: 348_160, MaxBytes: 256 << 20, Oldest: ago(50 * time.Hour),
			File: "/var/lib/holdmail/holdmail.db", FileBytes: 34 << 20, FreeBytes: 12 << 20,
			Disk: &status.Disk{FreeBytes: 11 << 30, FloorBytes: 32 << 20}, Problem: "the disk is full",
		},
		Webhooks:    &status.Webhooks{Deliveries: 4, MaxDeliveries: 2000, Bytes: 12_300, MaxBytes: 32 << 20, Oldest: ago(3 * time.Hour)},
		Written:     &status.Written{Bytes: 1_600_000, Since: now.Add(-15 * time.Hour)},
		Backup:      &status.Backup{Time: time.Date(2026, 5, 3, 0, 41, 0, 0, time.Local), Bytes: 4300 << 10},
		ClockSynced: true,
		Resolvers:   []string{"key", "gatekeeper"},
		Gatekeeper:  &status.Gatekeeper{URL: "http://localhost:4224", Answered: ago(3 * time.Minute)},
		Node:        &status.Gatekeeper{URL: "https://node.example"},
		Tor:         &status.Tor{Name: "abc.onion", Listen: "/run/holdmail/onion.sock", Proxy: "127.0.0.1:9050"},
		Certificates: []status.Certificate{
			{Domain: "relay.example", Expires: ago(-61 * 24 * time.Hour)}, {Domain: "old.example", Expires: ago(time.Hour)}, {Domain: "new.example"},
		},
		DeadLetters: []status.DeadLetters{{Reason: "the endpoint answered 403", Count: 2, Newest: *ago(time.Hour)}},
		Refusals:    []status.Refusal{{Status: 429, Reason: "Rate limit exceeded", Count: 120}, {Reason: "other reasons", Count: 1}},
	}
	const want = `version      v1.4.0, running for 3d
installed    v1.5.0 in /usr/local/bin/holdmail: restart the relay to run it
address      0.0.0.0:4236
endpoint     https://relay.example/didcomm
also at      http://abc.onion/didcomm (onion)
for senders  https://relay.example/didcomm
access       closed: it keeps mail for 3 owners
PROBLEM      the disk is full
mail         340 KiB of 256 MiB
envelopes    12 of 500000
mailboxes    3
oldest       2d
file         /var/lib/holdmail/holdmail.db: 34 MiB, of which 12 MiB are free
disk         11 GiB free; mail leaves 32 MiB to other programs
webhooks     4 of 2000, 12 KiB of 32 MiB, the oldest for 3h
written      1.5 MiB since 00:00
last backup  2026-05-03 00:41, 4.1 MiB
clock        synchronised
resolvers    key, gatekeeper
gatekeeper   http://localhost:4224, answered 3m ago
node         https://node.example, not asked yet
tor          abc.onion, listening at /run/holdmail/onion.sock
tor proxy    127.0.0.1:9050, reachable
certificate  relay.example, 61d left
certificate  old.example, expired
certificate  new.example, none yet
dead letters kept here, because delivery policies could not send them on:
                  2  the endpoint answered 403, the last 1h ago
refused      in the last hour:
                120  429 Rate limit exceeded
                  1  other reasons
`
	if got := statusText(full, "v1.5.0", false); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestStatusTextNamesEachOfSeveralHomeComputers(t *testing.T) {
	now := time.Now()
	earlier := now.Add(-3 * time.Hour)
	webhooks := status.AllWebhooks([]status.Webhooks{{Key: "a1", Deliveries: 4, MaxDeliveries: 2000, Bytes: 12_300, MaxBytes: 32 << 20, Oldest: &earlier}, {Key: "b2"}})
	got := statusText(status.Snapshot{Time: now, Webhooks: webhooks}, "", false)
	const want = "webhooks     key a1: 4 of 2000, 12 KiB of 32 MiB, the oldest for 3h\nwebhooks     key b2: none are waiting\n"
	if !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant in it\n%s", got, want)
	}
}

func TestStatusTextMarksPartialFigures(t *testing.T) {
	for _, partial := range []bool{true, false} {
		if got := statusText(status.Snapshot{Store: status.Store{Partial: partial}}, "", false); strings.Contains(got, "partial") != partial {
			t.Errorf("partial = %v:\n%s", partial, got)
		}
	}
}

// A relay that strangers have taken over must not give commands to the terminal of root.
func TestStatusTextIsSafeToPrint(t *testing.T) {
	got := statusText(status.Snapshot{Version: "v1\x1b[2J", Address: "x\nclock synchronised", Endpoint: "\u202e"}, "", false)
	for _, bad := range []string{"\x1b", "\nclock synchronised", "\u202e"} {
		if strings.Contains(got, bad) {
			t.Errorf("the text contains %q:\n%q", bad, got)
		}
	}
}

func TestStatusTextEndsWithTheProblemsOfTheRelay(t *testing.T) {
	s := status.Snapshot{Problems: []status.Problem{
		{Kind: "of-a-later-release", Text: "a fault\x1b[2J", Remedy: "repair it\nclock synchronised", Owners: []string{"did:key:ann"}},
		{Kind: "no-address", Text: "no address", Remedy: "set one"},
	}}
	added, isAdded := strings.CutPrefix(statusText(s, "", false), statusText(status.Snapshot{}, "", false))
	const want = `^problem      a fault[^\x1b\n]*\n {13}what to do: repair it.*\nproblem      no address\n {13}what to do: set one\n$`
	if !isAdded || !regexp.MustCompile(want).MatchString(added) || strings.Contains(added, "did:") {
		t.Errorf("got\n%s\nwant the other lines, and then two problems without a DID", added)
	}
}

func TestADiskThatCannotBeMeasuredIsNotCalledMemory(t *testing.T) {
	text := statusText(status.Snapshot{Store: status.Store{File: "/data/holdmail.db", Problem: "the disk does not answer", Failing: true}}, "", false)
	if strings.Contains(text, "memory") || !strings.Contains(text, "/data/holdmail.db") {
		t.Errorf("status:\n%s\nwant the file, and nothing about memory", text)
	}
}

func TestStatusTextHasALineForEachLoss(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, tt := range []struct {
		name   string
		losses *status.AllLosses
		want   string
	}{
		{"an older relay", nil, ""},
		{"only mail that was fetched and left", &status.AllLosses{Mail: status.Losses{Left: status.Loss{Count: 4, Last: now}}}, ""},
		{"each kind", &status.AllLosses{
			Mail:             status.Losses{Expired: status.Loss{Count: 3, Last: now.Add(-50 * time.Hour)}},
			Webhooks:         status.Losses{Refused: status.Loss{Count: 5, Last: now.Add(-time.Minute)}},
			OpenPayload:      status.Losses{Expired: status.Loss{Count: 1}},
			ExpiringWebhooks: status.Expiring{Count: 2, SecondsLeft: 5 * 3600},
			Problem:          "the store does not answer",
		}, `expiring     webhooks: 2 not fetched, the first has 5h left
losses       envelopes: 3 expired unfetched in all, the last 2d ago
losses       webhooks: 5 refused for lack of room in all, the last 1m ago
losses       OpenPayload: 1 expired unfetched in all
losses       the counts are incomplete: the store does not answer
`},
	} {
		before, after, _ := strings.Cut(statusText(status.Snapshot{Time: now}, "", false), "clock ")
		want := before + tt.want + "clock " + after
		if got := statusText(status.Snapshot{Time: now, Losses: tt.losses}, "", false); got != want {
			t.Errorf("%s: got\n%swant\n%s", tt.name, got, want)
		}
	}
}

func TestOnlyATerminalGetsExplanations(t *testing.T) {
	s := status.Snapshot{Gatekeeper: &status.Gatekeeper{URL: "http://localhost:4224"}, Tor: &status.Tor{Listen: "/run/onion.sock"}}
	for row, aside := range map[string]string{
		"gatekeeper   http://localhost:4224, not asked yet":        " (ignore this line unless you use Archon)",
		"tor          no onion name, listening at /run/onion.sock": " (optional: sudo holdmail tor --write sets Tor up)",
	} {
		for atTerminal, want := range map[bool]string{false: row + "\n", true: row + aside + "\n"} {
			if got := statusText(s, "", atTerminal); !strings.Contains(got, want) {
				t.Errorf("at a terminal: %t: got %q, want the line %q", atTerminal, got, want)
			}
		}
	}
}
