package transport

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

func TestNoRetryBeginsAfterItsTime(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name        string
		left, takes time.Duration
		want        []time.Duration // the start of each try
	}{
		{"quick failures", 10 * s, 0, []time.Duration{0, s, 3 * s, 7 * s}},
		{"a single second", s, 0, []time.Duration{0, s / 2}},
		{"slow failures", 10 * s, 4 * s, []time.Duration{0, 5 * s}},
		{"a dead onion", 10 * s, 120 * s, []time.Duration{0}},
		{"another route has used the time", -s, 0, []time.Duration{0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			way := Sender{Until: start.Add(tt.left), Pause: func(ctx context.Context, d time.Duration, _ error) error { return times.Sleep(ctx, d) }}
			var got []time.Duration
			way.Retry(t.Context(), func() (time.Duration, error) {
				got = append(got, time.Since(start))
				time.Sleep(tt.takes)
				return 0, cli.Temporary(errors.New("down"))
			})
			if !slices.Equal(got, tt.want) {
				t.Errorf("%s: tries began at %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

func TestAnInterruptedTryEndsWithTheInterruption(t *testing.T) {
	interrupted := errors.New("interrupted")
	ctx, stop := context.WithCancelCause(t.Context())
	err := new(Sender).Retry(ctx, func() (time.Duration, error) {
		stop(interrupted)
		return 0, cli.Temporary(context.Canceled)
	})
	if !errors.Is(err, interrupted) {
		t.Errorf("got %v, want %v", err, interrupted)
	}
}
