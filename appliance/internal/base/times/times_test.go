package times

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestASleepEndsWithItsDurationOrItsContext(t *testing.T) {
	cause := errors.New("stopped")
	for _, tt := range []struct {
		sleep, want time.Duration
		wantErr     error
	}{
		{-time.Second, 0, nil},
		{time.Second, time.Second, nil},
		{time.Hour, time.Minute, cause},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, cause)
			defer cancel()
			start := time.Now()
			err := Sleep(ctx, tt.sleep)
			if got := time.Since(start); got != tt.want || !errors.Is(err, tt.wantErr) {
				t.Errorf("a sleep of %v ends after %v with %v, want %v and %v", tt.sleep, got, err, tt.want, tt.wantErr)
			}
		})
	}
}

func TestTheEarlierAndTheLaterOfTwoTimes(t *testing.T) {
	ascending := []time.Time{{}, time.Unix(0, 0), time.Unix(0, 1)}
	for i, a := range ascending {
		for j, b := range ascending {
			if got, want := Earlier(a, b), ascending[min(i, j)]; !got.Equal(want) {
				t.Errorf("Earlier(%v, %v) = %v, want %v", a, b, got, want)
			}
			if got, want := Later(a, b), ascending[max(i, j)]; !got.Equal(want) {
				t.Errorf("Later(%v, %v) = %v, want %v", a, b, got, want)
			}
		}
	}
}
