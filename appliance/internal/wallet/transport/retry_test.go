package transport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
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
			way.Retry(t.Context(), func() error {
				got = append(got, time.Since(start))
				time.Sleep(tt.takes)
				return cli.Temporary(errors.New("down"))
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
	err := Sender{}.Retry(ctx, func() error {
		stop(interrupted)
		return cli.Temporary(context.Canceled)
	})
	if !errors.Is(err, interrupted) {
		t.Errorf("got %v, want %v", err, interrupted)
	}
}

func TestEachRoundTriesAllWays(t *testing.T) {
	down, refused := cli.Temporary(errors.New("down")), errors.New("refused")
	busy := func(d time.Duration) error { return cli.Temporary(Failure{error: errors.New("busy"), Wait: d}) }
	for _, tt := range []struct {
		name string
		a, b error
		want string // the way and the second of each try
	}{
		{"the first works", nil, down, "a0"},
		{"the second works", down, nil, "a0 b0"},
		{"both are down", down, down, "a0 b0 a1 b1 a3 b3 a7 b7"},
		{"one refuses", refused, down, "a0 b0 b1 b3 b7"},
		{"one needs Tor", down, cli.Temporary(cli.ErrNoTor), "a0 b0 a1 a3 a7"},
		{"one asks for a pause", busy(3 * time.Second), down, "a0 b0 b1 a3 b3 a7 b7"},
		{"both ask for a pause", busy(time.Hour), busy(6 * time.Second), "a0 b0 b6"},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			s := Sender{Until: start.Add(10 * time.Second), Pause: func(ctx context.Context, d time.Duration, _ error) error { return times.Sleep(ctx, d) }}
			var got []string
			try := func(name string, err error) func() error {
				return func() error {
					got = append(got, fmt.Sprint(name, time.Since(start).Seconds()))
					return err
				}
			}
			err := s.Retry(t.Context(), try("a", tt.a), try("b", tt.b))
			if strings.Join(got, " ") != tt.want || (err == nil) != (tt.a == nil || tt.b == nil) {
				t.Errorf("%s: %v after the tries %v, want %s", tt.name, err, got, tt.want)
			}
		})
	}
}
