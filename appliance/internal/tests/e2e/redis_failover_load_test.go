//go:build slow && load

package e2e

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// TestFailoverReport makes 20 failovers of each kind, with one and with two replicas, on Redis and on Valkey.
func TestFailoverReport(t *testing.T) {
	for _, f := range failovers() {
		t.Run(f.name, func(t *testing.T) {
			var mu sync.Mutex // guards sum and pauses
			var sum outcome
			pauses := map[int][]time.Duration{} // by the number of replicas
			t.Cleanup(func() {
				t.Logf("%s: %d accepted, %d refused, %d lost", f.name, sum.accepted, sum.refused, sum.lost)
				for replicas, all := range pauses {
					slices.Sort(all)
					t.Logf("%s, %d replicas: median pause %.1f s, longest %.1f s", f.name, replicas, all[len(all)/2].Seconds(), all[len(all)-1].Seconds())
				}
			})
			for i := range 20 {
				t.Run(fmt.Sprint(i), func(t *testing.T) {
					t.Parallel()
					programs, replicas := redistest.Programs(), 1+i%2
					o := f.underLoad(t, redistest.StartGroupOf(t, programs[i/2%len(programs)], replicas, "--appendfsync", "everysec"))
					if o.lost > 0 {
						t.Errorf("%d of %d accepted messages are lost", o.lost, o.accepted)
					}
					mu.Lock()
					defer mu.Unlock()
					sum.accepted, sum.refused, sum.lost = sum.accepted+o.accepted, sum.refused+o.refused, sum.lost+o.lost
					pauses[replicas] = append(pauses[replicas], o.pause)
				})
			}
		})
	}
}
