//go:build slow && load

package e2e

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// hookLogTime measures the milliseconds of "holdmail hook log" for n accepted deliveries, while pull runs.
func hookLogTime(n int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		r := newWebhookRoute(t, s)
		r.fillLog(t, n)
		r.home.start(t)
		eventually(t, time.Minute, func() (bool, string) {
			return strings.Contains(r.home.log.String(), "pulling deliveries"), r.home.log.String()
		})
		start := time.Now()
		printed, _ := s.run(t, r.home.holdmail(s.program, "hook", "log", "--state", r.state.dir))
		took := time.Since(start)
		if got := strings.Count(printed, " /filled "); got != n {
			t.Fatalf("%s prints %d deliveries, want %d", s.program, got, n)
		}
		return figure{value: took.Seconds() * 1000}
	})
}

// fillLog adds n accepted deliveries to the journal of a pull that does not run.
func (r *webhookRoute) fillLog(t *testing.T, n int) {
	key, err := pairing.Open(r.home.key())
	if err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(filepath.Join(r.state.dir, "pull-ledger.db"), key, journal.Limits{LedgerBytes: 1 << 30, LogBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	entries, now := make([]*journal.Entry, n), time.Now()
	for i := range entries {
		id := fmt.Sprintf("%032d", i)
		digest := sha256.Sum256([]byte(id))
		entries[i] = &journal.Entry{
			ID: id, Received: now, Arrived: now, HookHash: strings.Repeat("0", 64), Hook: "door", Method: "POST", Path: "/filled", Size: 1000,
			Digests: [][32]byte{digest}, Event: digest, Sealed: make([]byte, 1000),
			Targets: []journal.Target{{State: journal.Accepted, Status: 200, Tries: 1, LastTry: now, Took: time.Millisecond}},
		}
	}
	if err := j.Save(now, entries...); err != nil {
		t.Fatal(err)
	}
}
