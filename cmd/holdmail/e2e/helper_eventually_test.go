package e2e

import (
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// eventually polls until ok returns true. After limit it fails the test with the
// last reason. It is for one event: for work of many steps, see countDown.
func eventually(t testing.TB, limit time.Duration, ok func() (done bool, reason string)) {
	t.Helper()
	countDown(t, limit, func() (int, string) {
		if done, reason := ok(); !done {
			return 1, reason
		}
		return 0, ""
	})
}

// countDown polls until no work is left, however long that takes on this machine. It fails the
// test with the last reason if the work has not become less within limit.
func countDown(t testing.TB, limit time.Duration, work func() (left int, reason string)) {
	t.Helper()
	least, began, progress := math.MaxInt, time.Now(), time.Now()
	for {
		late := time.Since(progress) > limit // before the poll, which may itself take long
		switch left, reason := work(); {
		case left <= 0:
			return
		case left < least:
			least, progress = left, time.Now()
		case late:
			t.Fatalf("no progress within %v: %s", limit, reason)
		}
		// Long waits leave the processor to the work.
		time.Sleep(min(5*time.Millisecond+time.Since(began)/50, 100*time.Millisecond))
	}
}

// output keeps the last 64 KiB that a process writes.
type output struct {
	mu   sync.Mutex // guards tail
	tail []byte
}

// Write appends p and drops what exceeds 64 KiB.
func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.tail = append(o.tail, p...)
	if drop := len(o.tail) - 64<<10; drop > 0 {
		o.tail = slices.Delete(o.tail, 0, drop)
	}
	return len(p), nil
}

// String returns the output, indented for the report of a test.
func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return "  | " + strings.ReplaceAll(strings.TrimSpace(string(o.tail)), "\n", "\n  | ")
}
