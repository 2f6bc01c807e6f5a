// Package poll lets tests wait for what other processes do. It knows nothing of holdmail.
package poll

import (
	"math"
	"testing"
	"time"
)

// Until polls until ok returns true. After limit it fails the test with the
// last reason. It is for one event: for work of many steps, see CountDown.
func Until(t testing.TB, limit time.Duration, ok func() (done bool, reason string)) {
	t.Helper()
	CountDown(t, limit, func() (int, string) {
		if done, reason := ok(); !done {
			return 1, reason
		}
		return 0, ""
	})
}

// CountDown polls until no work is left, however long that takes on this machine. It fails the
// test with the last reason if the work has not become less within limit.
func CountDown(t testing.TB, limit time.Duration, work func() (left int, reason string)) {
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
