package redis

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/age"
	"github.com/holdmail/holdmail/storage/ids"
)

// relayClock is what this relay knows about the time.
type relayClock struct {
	mu  sync.Mutex // guards setting own
	own atomic.Pointer[age.Clock]
}

// begin prepares the store for a new connection.
func (s *Store) begin(c redis.Conn) error {
	server, err := s.inspect(c)
	if err != nil {
		return err
	}
	r, err := run(c, "begin", 0, nil, server.run, rand.Text())
	if err != nil {
		return err
	}
	return s.restore(c, r.bytes(0), r.text(1), r.number(2) == 1)
}

// restore continues the clock and the ids of the deliveries, once. oldPolicies means that the use of the policies is
// not recorded yet.
func (s *Store) restore(c redis.Conn, clock []byte, delivery string, oldPolicies bool) error {
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	if s.clock.own.Load() != nil {
		return nil
	}
	a, known, err := age.Restore(s.opts.Clock, clock)
	if err == nil && !known {
		_, err = run(c, "end_challenges", 0, nil)
	}
	if err == nil && oldPolicies {
		now, _ := a.Now()
		_, err = run(c, "adopt_policies", now, a.Save())
	}
	if err != nil {
		return err
	}
	if last, ok := ids.ParseDelivery(delivery); ok {
		s.deliveries.Begin(last.Sequence())
	}
	s.clock.own.Store(a)
	return nil
}

// now returns the best known wall-clock time, in UTC, to the millisecond.
func (s *Store) now(ctx context.Context) (time.Time, error) {
	if s.closed.Load() {
		return time.Time{}, storage.ErrClosed
	}
	if s.clock.own.Load() == nil {
		c, err := s.connect(ctx)
		if err != nil {
			return time.Time{}, err
		}
		s.release(c)
	}
	_, now := s.clock.own.Load().Now()
	return now.UTC().Truncate(time.Millisecond), nil
}

// Now returns the best known wall-clock time. Before the first connection that is the time of the machine.
func (s *Store) Now() time.Time {
	clock := s.clock.own.Load()
	if clock == nil {
		return s.opts.Clock.Now()
	}
	_, now := clock.Now()
	return now
}

// callOn runs a call on a connection, with the clock of this relay.
func (s *Store) callOn(c redis.Conn, name string, args ...any) (reply, error) {
	clock := s.clock.own.Load()
	now, _ := clock.Now()
	if slices.Contains([]string{"add", "settle", "copy", "add_delivery"}, name) {
		now = clock.AgeForNew()
	}
	r, err := run(c, name, now, clock.Save(), args...)
	if errors.Is(err, errLost) { // somebody has deleted all keys
		if err = s.begin(c); err == nil {
			r, err = run(c, name, now, clock.Save(), args...)
		}
	}
	return r, err
}
