//go:build slow

package bolt

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// The test runs itself as another process, because the limit applies to all goroutines.
func TestASmallStoreWorksWithLittleAddressSpace(t *testing.T) {
	const variable = "HOLDMAIL_TEST_ADDRESS_LIMIT"
	if os.Getenv(variable) == "" {
		program, err := os.Executable()
		must(t, err)
		run := exec.Command(program, "-test.run=^"+t.Name()+"$")
		run.Env = append(os.Environ(), variable+"=1")
		if out, err := run.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	var mappedPages uint64
	_, err := fmt.Sscan(string(bytesOf(t, "/proc/self/statm")), &mappedPages)
	must(t, err)
	limit := mappedPages*uint64(os.Getpagesize()) + 900<<20
	must(t, unix.Setrlimit(unix.RLIMIT_AS, &unix.Rlimit{Cur: limit, Max: limit}))
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	s.mustAdd(t, labelled("kept", 100), "ann")
	mustCompact(t, s)
	if got := listIDs(t, s, "ann"); len(got) != 1 {
		t.Errorf("got %d messages, want 1", len(got))
	}
}
