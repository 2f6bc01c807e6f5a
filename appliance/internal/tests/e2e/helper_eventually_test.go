package e2e

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/poll"
)

// eventually is poll.Until.
func eventually(t testing.TB, limit time.Duration, ok func() (done bool, reason string)) {
	t.Helper()
	poll.Until(t, limit, ok)
}

// countDown is poll.CountDown.
func countDown(t testing.TB, limit time.Duration, work func() (left int, reason string)) {
	t.Helper()
	poll.CountDown(t, limit, work)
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
