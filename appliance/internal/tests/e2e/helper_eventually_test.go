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

// output keeps the first 4 KiB and the last 64 KiB that a process writes.
type output struct {
	mu   sync.Mutex // guards text
	text []byte
}

// Write appends p, and drops the middle of a long output.
func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	const first, last = 4 << 10, 64 << 10
	o.text = append(o.text, p...)
	if len(o.text) > first+last {
		o.text = slices.Delete(o.text, first, len(o.text)-last)
	}
	return len(p), nil
}

// String returns the output, indented for the report of a test.
func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return "  | " + strings.ReplaceAll(strings.TrimSpace(string(o.text)), "\n", "\n  | ")
}
