package garbage

import (
	"testing"
	"time"
)

func TestOnlyABusyRelayWithASmallHeapIsCollectedLessOften(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct {
		name            string
		allocated, live uint64
		between         time.Duration
		want            int
	}{
		{"busy", 3 * mib, mib, 20 * time.Millisecond, 300},
		{"still busy at the slower pace", 12 * mib, 6 * mib, 100 * time.Millisecond, 200},
		{"busy with large bodies", 60 * mib, 60 * mib, 50 * time.Millisecond, 100},
		{"some mail", 12 * mib, mib, 5 * time.Second, 100},
		{"two forced collections", 20 << 10, mib, 500 * time.Microsecond, 100},
	} {
		before := heap{allocated: 500 * mib}
		if got := percentAfter(before, heap{allocated: before.allocated + tt.allocated, live: tt.live}, tt.between); got != tt.want {
			t.Errorf("%s: GOGC is %d, want %d", tt.name, got, tt.want)
		}
	}
}
