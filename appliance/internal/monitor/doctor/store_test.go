package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestAFullDiskIsOneProblemBeforeAndAfterTheFileFills(t *testing.T) {
	var f findings
	for _, problem := range []string{"", "the disk is full"} {
		f.space(status.Store{File: "/data/holdmail.db", Disk: &status.Disk{FloorBytes: 32}, Problem: problem}, "")
	}
	if len(f) != 2 || f[0].Key != f[1].Key || !strings.HasSuffix(f[0].Text, "used up") || !strings.HasSuffix(f[1].Text, "is refused") {
		t.Fatalf("got %+v, want a warning and a refusal with one key", f)
	}
	if !strings.Contains(f[0].Do, "setup --data") {
		t.Errorf("the remedy is %q, want the command that moves the mail", f[0].Do)
	}
}

// A quota, or less free space than the file needs to grow, shows only in the refusal.
func TestADiskThatSendersFindFullIsFull(t *testing.T) {
	var f findings
	f.space(status.Store{File: "/data/holdmail.db", Disk: &status.Disk{FreeBytes: 1 << 30, FloorBytes: 32}, Problem: "no room", Full: "disk"}, "")
	if len(f) != 1 || f[0].Kind != "disk-full" {
		t.Errorf("got %+v, want a full disk", f)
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
		got := slices.DeleteFunc(Relay(s), func(f Finding) bool { return !f.Wrong() })
		if len(got) != 1 || got[0].Kind != tt.kind || !strings.Contains(got[0].Do, tt.do) {
			t.Errorf("%s: got %+v, want only %s with %q", name, got, tt.kind, tt.do)
		}
	}
}

func TestMailLeftBehindStaysDismissedWhileItsCountChanges(t *testing.T) {
	check := func(l status.LeftBehind) (f findings) {
		l.Store, l.Since = "/srv/mail", time.Unix(1000, 0)
		f.leftBehind([]status.LeftBehind{l}, "")
		return f
	}
	if rest := Dismiss(check(status.LeftBehind{Messages: 3})).Apply(check(status.LeftBehind{Messages: 2})); len(rest) != 0 {
		t.Errorf("after the dismissal: %v, want nothing", rest)
	}
	if rest := Dismiss(check(status.LeftBehind{Problem: "permission denied"})).Apply(check(status.LeftBehind{Messages: 2})); len(rest) != 1 {
		t.Errorf("once the store can be read: %v, want its mail", rest)
	}
}
