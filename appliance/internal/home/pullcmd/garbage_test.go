package pullcmd

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func gcPercent() uint64 {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

func TestPullCollectsGarbageLessOftenUnlessGOGCIsSet(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualPercent))
	for _, variable := range []string{"100", ""} {
		t.Setenv("GOGC", variable)
		debug.SetGCPercent(usualPercent)
		f, _ := pairedHome(t)
		_, stop := startPull(t, f)
		if got := gcPercent(); (got > usualPercent) != (variable == "") {
			t.Errorf("with GOGC=%s, the percentage is %d", variable, got)
		}
		if got := os.Getenv("GOGC"); got != variable {
			t.Errorf("scripts inherit GOGC=%s, want %q", got, variable)
		}
		stop()
	}
}

func TestTheExtraGarbageDoesNotGrowWithTheHeap(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualPercent))
	t.Setenv("GOGC", "")
	collectRarely(t.Context())
	large := make([]byte, 10*extraGarbage)
	for end := time.Now().Add(time.Minute); gcPercent() > usualPercent+10; runtime.GC() {
		if time.Now().After(end) {
			t.Fatalf("with a large heap, the percentage stays at %d, want at most %d", gcPercent(), usualPercent+10)
		}
	}
	runtime.KeepAlive(large)
}
