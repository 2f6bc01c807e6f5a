package relaycmd

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestADiskThatCannotBeMeasuredIsNotCalledMemory(t *testing.T) {
	text := statusText(status.Snapshot{Store: status.Store{File: "/data/holdmail.db", Problem: "the disk does not answer", Failing: true}}, "")
	if strings.Contains(text, "memory") || !strings.Contains(text, "/data/holdmail.db") {
		t.Errorf("status:\n%s\nwant the file, and nothing about memory", text)
	}
}
