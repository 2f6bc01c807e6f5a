package pull

import (
	"testing"
	"testing/synctest"
	"time"
)

// A goroutine that does not run for a night sees what Windows shows after sleep.
func TestTheClockForRetriesStandsStillDuringSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEvents()
		waitFor := func(d time.Duration) {
			over := false
			e.after(d, func() { over = true })
			for !over {
				e.wait(t.Context(), true)
			}
		}
		began := e.awakeTime()
		waitFor(5 * time.Minute)
		time.Sleep(8 * time.Hour)
		waitFor(5 * time.Minute)
		if got := e.awakeTime() - began; got < 10*time.Minute || got > 10*time.Minute+maxTick {
			t.Errorf("%v have passed, want the ten minutes in which the computer was awake", got)
		}
	})
}
