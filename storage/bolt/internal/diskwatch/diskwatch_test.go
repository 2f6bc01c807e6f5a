package diskwatch

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func wantAfter(t *testing.T, w *Watch, d time.Duration, stalled bool) {
	t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if got := w.IsStalled(); got != stalled {
		t.Fatalf("after another %v, IsStalled = %v; want %v", d, got, stalled)
	}
}

func TestWatch(t *testing.T) {
	const limit = 30 * time.Second
	for name, story := range map[string]func(*testing.T, *Watch){
		"an idle disk answers": func(t *testing.T, w *Watch) {
			w.Begin(0)()
			wantAfter(t, w, time.Hour, false)
		},
		"a large write has more time": func(t *testing.T, w *Watch) {
			defer w.Begin(100 << 20)()
			wantAfter(t, w, limit+99*time.Second, false)
			wantAfter(t, w, time.Second, true)
		},
		"other calls that return do not hide one that hangs": func(t *testing.T, w *Watch) {
			defer w.Begin(0)()
			wantAfter(t, w, limit-time.Second, false)
			w.Begin(0)()
			wantAfter(t, w, time.Second, true)
		},
		"a call may wait for a job that makes progress": func(t *testing.T, w *Watch) {
			defer w.Begin(0)()
			for range 10 {
				w.Progress()
				wantAfter(t, w, limit-time.Second, false)
			}
			wantAfter(t, w, time.Second, true)
		},
		"the disk answers when the last late call has returned": func(t *testing.T, w *Watch) {
			for range 2 {
				first, second := w.Begin(0), w.Begin(0)
				wantAfter(t, w, limit, true)
				first()
				wantAfter(t, w, 0, true)
				second()
				wantAfter(t, w, 0, false)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(t, New(limit, slog.New(slog.DiscardHandler))) })
		})
	}
}
