package loop

import (
	"testing"
	"testing/synctest"
	"time"
)

// A goroutine that does not run for a night sees what Windows shows after sleep.
func TestTheClockForRetriesStandsStillDuringSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := New()
		waitFor := func(d time.Duration) {
			over := false
			e.After(d, func() { over = true })
			for !over {
				e.Wait(t.Context(), Tick)
			}
		}
		began := e.Awake()
		waitFor(5 * time.Minute)
		time.Sleep(8 * time.Hour)
		waitFor(5 * time.Minute)
		if got := e.Awake() - began; got < 10*time.Minute || got > 10*time.Minute+MaxTick {
			t.Errorf("%v have passed, want the ten minutes in which the computer was awake", got)
		}
	})
}
