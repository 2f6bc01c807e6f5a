package torhost_test

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
)

func TestProgress(t *testing.T) {
	for log, want := range map[string]string{
		"":                              "",
		"[notice] Tor 0.4.9 starting\n": "",
		"[notice] Bootstrapped 0% (starting): Starting\n[notice] Bootstrapped 45% (requesting_descriptors): Asking for relay descriptors\n[warn] slow\n": "45% (requesting_descriptors)",
	} {
		if got := torhost.Progress(log); got != want {
			t.Errorf("Progress(%q) = %q, want %q", log, got, want)
		}
	}
}
