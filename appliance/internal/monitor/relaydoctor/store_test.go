package relaydoctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestAFullDiskIsOneProblemBeforeAndAfterTheFileFills(t *testing.T) {
	var f findings
	for _, problem := range []string{"", "the disk is full"} {
		f.space(status.Store{File: "/data/holdmail.db", Disk: &status.Disk{FloorBytes: 32}, Problem: problem}, "")
	}
	if len(f.Findings) != 2 || f.Findings[0].Key != f.Findings[1].Key || !strings.HasSuffix(f.Findings[0].Text, "used up") || !strings.HasSuffix(f.Findings[1].Text, "is refused") {
		t.Fatalf("got %+v, want a warning and a refusal with one key", f.Findings)
	}
	if !strings.Contains(f.Findings[0].Do, "setup --data") {
		t.Errorf("the remedy is %q, want the command that moves the mail", f.Findings[0].Do)
	}
}

// A quota, or less free space than the file needs to grow, shows only in the refusal.
func TestADiskThatSendersFindFullIsFull(t *testing.T) {
	var f findings
	f.space(status.Store{File: "/data/holdmail.db", Disk: &status.Disk{FreeBytes: 1 << 30, FloorBytes: 32}, Problem: "no room", Full: "disk"}, "")
	if len(f.Findings) != 1 || f.Findings[0].Kind != "disk-full" {
		t.Errorf("got %+v, want a full disk", f.Findings)
	}
}

func TestAStoreIsFullOrFailingAsItsRelaySays(t *testing.T) {
	const redis, file = "redis://localhost", "mail.db"
	for name, tt := range map[string]struct {
		store    status.Store
		kind, do string
	}{
		"maxmemory":              {status.Store{Server: redis, Problem: "other words", Full: "memory"}, "store-full", "maxmemory"},
		"a limit on Redis":       {status.Store{Server: redis, Problem: "other words", Full: "limit"}, "store-full", "MAX_TOTAL_BYTES"},
		"a limit of the count":   {status.Store{File: file, Problem: "other words", Full: "limit", Messages: 1, MaxMessages: 1, MaxBytes: 1}, "store-full", "MAX_MESSAGES"},
		"a cause of a later one": {status.Store{File: file, Problem: "other words", Full: "inodes"}, "store-full", "the log"},
		"a failure that quotes":  {status.Store{Server: redis, Problem: "ERR storage is full", Failing: true}, "store-fails", "docs/redis.md"},
	} {
		s := status.Snapshot{Store: tt.store, ClockSynced: true, Endpoint: "https://relay.example"}
		if tt.store.Failing {
			s.Webhooks = &status.Webhooks{Problem: "the same cause in other words"}
		}
		got := slices.DeleteFunc(Check(s), func(f doctor.Finding) bool { return !f.Wrong() })
		if len(got) != 1 || got[0].Kind != tt.kind || !strings.Contains(got[0].Do, tt.do) {
			t.Errorf("%s: got %+v, want only %s with %q", name, got, tt.kind, tt.do)
		}
	}
}

func TestMailLeftBehindStaysDismissedWhileItsCountChanges(t *testing.T) {
	check := func(l status.LeftBehind) []doctor.Finding {
		var f findings
		l.Store, l.Since = "/srv/mail", time.Unix(1000, 0)
		f.leftBehind([]status.LeftBehind{l}, "")
		return f.Findings
	}
	if rest := doctor.Dismiss(check(status.LeftBehind{Messages: 3})).Apply(check(status.LeftBehind{Messages: 2})); len(rest) != 1 || !rest[0].Lasting || strings.Contains(rest[0].Hint, "--dismiss") {
		t.Errorf("after the dismissal: %v, want a hint that does not ask for another", rest)
	}
	if rest := doctor.Dismiss(check(status.LeftBehind{Problem: "permission denied"})).Apply(check(status.LeftBehind{Messages: 2})); len(rest) != 1 || !rest[0].Wrong() {
		t.Errorf("once the store can be read: %v, want its mail", rest)
	}
}
