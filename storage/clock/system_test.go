//go:build !testclock

package clock_test

import (
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage/clock"
)

func TestTheBootHasTheIDOfTheKernel(t *testing.T) {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without /proc, the boot has no id
	if got, want := (clock.System{}).Boot(), strings.TrimSpace(string(id)); got != want {
		t.Errorf("Boot = %q, want %q", got, want)
	}
}
