//go:build slow

package redis_test

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func TestRelaysTakeTurns(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	a, b := peers(t, s), peers(t, s)
	wait, done, err := a.TakeTurn(t.Context(), "ann", 0, time.Hour)
	if wait != 0 || done || err != nil {
		t.Errorf("the first turn: %v, %v, %v", wait, done, err)
	}
	wait, done, err = b.TakeTurn(t.Context(), "ann", time.Minute, time.Hour)
	if !done || err != nil {
		t.Errorf("for an event before the last turn: %v, %v, %v; want done", wait, done, err)
	}
	time.Sleep(2 * time.Millisecond) // so that the event is after the turn
	wait, done, err = b.TakeTurn(t.Context(), "ann", 0, time.Hour)
	if wait < 59*time.Minute || wait > time.Hour || done || err != nil {
		t.Errorf("for a new event: %v, %v, %v; want almost an hour", wait, done, err)
	}
	if wait, done, err = b.TakeTurn(t.Context(), "bob", 0, time.Hour); wait != 0 || done || err != nil {
		t.Errorf("for another name: %v, %v, %v", wait, done, err)
	}
	if wait, done, err = b.TakeTurn(t.Context(), "ann", 0, time.Millisecond); wait != 0 || done || err != nil {
		t.Errorf("after the interval: %v, %v, %v", wait, done, err)
	}
}
