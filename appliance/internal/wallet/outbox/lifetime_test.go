package outbox_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

func TestALetterStaysForAWeekAndASentOneForADay(t *testing.T) {
	const day, week = 24 * time.Hour, 7 * 24 * time.Hour
	for state, want := range map[outbox.State]time.Duration{outbox.Started: week, outbox.Waiting: week, outbox.GivenUp: week, outbox.Sent: day} {
		synctest.Test(t, func(t *testing.T) {
			l := outbox.Letter{State: state, Since: time.Now()}
			if got := l.Until().Sub(l.Since); got != want {
				t.Errorf("%s: the lifetime is %v, want %v", state, got, want)
			}
			time.Sleep(want)
			atEnd := l.IsExpired()
			time.Sleep(time.Nanosecond)
			if after := l.IsExpired(); atEnd || !after {
				t.Errorf("%s: IsExpired = %v after %v, and then %v; want false, and then true", state, atEnd, want, after)
			}
		})
	}
}
