package hang

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestUnlessLeavesACallThatHangsAndBeginsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stalled, back := make(chan struct{}), make(chan struct{})
		defer close(back)
		if got, ok := Unless(stalled, func() int { time.Sleep(time.Hour); return 1 }); got != 1 || !ok {
			t.Errorf("a slow call = %d, %v; want 1, true", got, ok)
		}
		time.AfterFunc(time.Minute, func() { close(stalled) })
		if _, ok := Unless(stalled, func() int { <-back; return 2 }); ok {
			t.Error("a call that hangs has a result")
		}
		Unless(stalled, func() int { t.Error("a call has begun on a disk that does not answer"); return 3 })
	})
}

func TestLatestKeepsTheResultBeforeWhileACallHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Latest[int]
		want := func(f func() int, result int, fresh bool, took time.Duration) {
			t.Helper()
			began := time.Now()
			if got, ok := l.Call(time.Minute, f); got != result || ok != fresh || time.Since(began) != took {
				t.Errorf("Call = %d, %v after %v; want %d, %v after %v", got, ok, time.Since(began), result, fresh, took)
			}
		}
		back := make(chan struct{})
		want(func() int { return 1 }, 1, true, 0)
		want(func() int { <-back; return 2 }, 1, false, time.Minute)
		want(func() int { return 3 }, 1, false, 0)
		close(back)
		synctest.Wait()
		want(func() int { return 4 }, 4, true, 0)
	})
}
