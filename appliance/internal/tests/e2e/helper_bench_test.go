package e2e

import (
	"sync"
	"sync/atomic"
	"testing"
)

// wide returns settings with caps that no benchmark reaches, and adds env.
func wide(env ...string) []string {
	return append([]string{
		"ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=1099511627776",
		"ARCHON_DIDCOMM_MAX_TOTAL_BYTES=1099511627776",
		"HOLDMAIL_MAX_RECIPIENT_MESSAGES=100000000",
		"HOLDMAIL_MAX_MESSAGES=100000000",
		"HOLDMAIL_MEMORY_BUDGET=512mb", // eight callers from one address deposit 4 MiB each
		"ARCHON_DIDCOMM_MAX_CHALLENGES=10000000",
	}, env...)
}

// share divides n calls of do among the clients: one call for each i below n.
// It fails the benchmark if a call fails.
func share[C any](b testing.TB, clients []C, n int, do func(c C, i int) error) {
	b.Helper()
	var (
		next atomic.Int64
		g    sync.WaitGroup
	)
	for _, c := range clients {
		g.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := do(c, i); err != nil {
					b.Errorf("call %d: %v", i, err)
					return
				}
			}
		})
	}
	g.Wait()
	if b.Failed() {
		b.FailNow()
	}
}
