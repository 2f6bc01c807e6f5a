package envfile

import (
	"runtime"
	"strings"
	"testing"
)

func TestReadingAndEditingGrowLikeTheFile(t *testing.T) {
	for _, part := range []string{"A=1\n", "'quoted'"} {
		cost := func(n int) uint64 {
			text := "A=" + strings.Repeat(part, n)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			Variables(text)
			RemoveVariable(text+"\n"+strings.Repeat("# kept\n", n), "A")
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		if few, many := cost(1000), cost(10_000); many > 30*few {
			t.Errorf("%q: 1,000 allocate %d bytes, and 10,000 allocate %d; want about ten times as much", part, few, many)
		}
	}
}
