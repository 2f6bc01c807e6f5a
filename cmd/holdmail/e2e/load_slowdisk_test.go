//go:build slow && load

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"testing"
	"time"
)

// syncDelay is how much longer each sync takes on the slow disk, which stands for an SD card.
const syncDelay = 10 * time.Millisecond

// command returns the words that run the program. On the slow disk, strace delays its syncs and lists them. The program
// is still the process that is started, and seccomp keeps its other calls from stopping.
//
// strace 6.1 stops a new thread at every call until the thread has made one that is traced. Each thread of a Go program
// begins with sigaltstack, so that is traced too.
func (s side) command(t *testing.T) []string {
	if s.store != onSlowDisk {
		return []string{s.program}
	}
	const calls = "fsync,fdatasync,syncfs"
	return []string{program(t, "strace"), "-D", "-f", "-qq", "--seccomp-bpf", "-o", s.trace, "-e", "signal=none",
		"-e", "trace=sigaltstack," + calls, "-e", fmt.Sprintf("inject=%s:delay_exit=%d", calls, syncDelay.Microseconds()), s.program}
}

// syncs returns how many syncs the process of command has made so far. It is 0 except on the slow disk.
func (s side) syncs(t *testing.T) int {
	t.Helper()
	if s.store != onSlowDisk {
		return 0
	}
	trace, err := os.ReadFile(s.trace)
	if err != nil {
		t.Fatal(err)
	}
	n := bytes.Count(trace, []byte("(DELAYED)"))
	if n == 0 {
		t.Fatalf("strace has delayed no sync of %s:\n%.1000s", s.program, trace)
	}
	return n
}
