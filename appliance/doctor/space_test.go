package doctor

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestAFullDiskIsOneProblemBeforeAndAfterTheFileFills(t *testing.T) {
	var f findings
	for _, problem := range []string{"", "the disk is full"} {
		f.space(status.Store{File: "/data/holdmail.db", Disk: &status.Disk{FloorBytes: 32}, Problem: problem})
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
	f.space(status.Store{File: "/data/holdmail.db", Disk: &status.Disk{FreeBytes: 1 << 30, FloorBytes: 32}, Problem: "the disk is full"})
	if len(f) != 1 || f[0].Kind != "disk-full" {
		t.Errorf("got %+v, want a full disk", f)
	}
}
