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
