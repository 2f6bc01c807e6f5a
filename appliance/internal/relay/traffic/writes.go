package traffic

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// Writes measures how many bytes this process has written to its disks since midnight, because an SD
// card wears out by them. It reads the kernel's counter at least once an hour, and when it is asked.
type Writes struct {
	read func() (int64, error) // returns the bytes since the start of the process

	mu    sync.Mutex // guards the fields below
	since time.Time  // when the counter was at from
	from  int64
}

// NewWrites returns a Writes for a process that has just started.
func NewWrites() *Writes { return &Writes{read: readWritten, since: time.Now()} }

// Run notices each midnight, until ctx ends.
func (w *Writes) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		w.Today()
		now := time.Now()
		// The clock may be set meanwhile, so no wait is longer than an hour.
		timer.Reset(min(midnight(now).AddDate(0, 0, 1).Sub(now), time.Hour))
	}
}

// midnight returns the beginning of the day, in local time.
func midnight(now time.Time) time.Time {
	year, month, day := now.Date()
	return time.Date(year, month, day, 0, 0, 0, 0, now.Location())
}

// Today returns what was written today, or nil if the kernel does not count it.
func (w *Writes) Today() *status.Written {
	w.mu.Lock()
	defer w.mu.Unlock()
	n, err := w.read()
	if err != nil {
		return nil
	}
	if now := time.Now(); !midnight(w.since).Equal(midnight(now)) {
		w.since, w.from = now, n
	}
	return &status.Written{Bytes: n - w.from, Since: w.since}
}

// readWritten returns how many bytes this process has caused to be written to disks.
func readWritten() (n int64, err error) {
	text, err := os.ReadFile("/proc/self/io")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if _, err := fmt.Sscanf(line, "write_bytes: %d", &n); err == nil {
			return n, nil
		}
	}
	return 0, errors.New("/proc/self/io does not contain write_bytes")
}
