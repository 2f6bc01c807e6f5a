package redis

import (
	"context"
	"crypto/rand"
	"errors"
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
	own    atomic.Pointer[age.Clock] // nil before the first connection
	line   atomic.Pointer[string]    // that own is on; it is stored after own is changed, and loaded before own is read
	jumped atomic.Bool               // the server's clock has jumped forward, and the mail is not prolonged yet

	mu   sync.Mutex // guards last, and setting own and line; held during calls
	last reading
}

// begin prepares the store for a new connection.
func (s *Store) begin(c redis.Conn) error {
	server, err := s.inspect(c)
	if err == nil {
		err = s.place(c)
	}
	if err != nil {
		return err
	}
	r, err := run(c, "begin", 0, nil, server.run, rand.Text())
	if err != nil {
		return err
	}
	if created := r.number(2); created != 0 {
		s.created.Store(created)
	}
	return s.restore(c, r.text(0), r.number(1) == 1)
}

// restore continues the clock and the ids of the deliveries, once. oldPolicies means that the use of the policies is
// not recorded yet.
func (s *Store) restore(c redis.Conn, delivery string, oldPolicies bool) error {
	if s.clock.own.Load() != nil {
		return nil
	}
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	if s.clock.own.Load() != nil {
		return nil
	}
	own, err := s.joinLine(c)
	if err == nil && oldPolicies {
		now, _ := own.Now()
		_, err = run(c, "adopt_policies", now, onLine(*s.clock.line.Load(), own, time.Time{}))
	}
	if err != nil {
		return err
	}
	if last, ok := ids.ParseDelivery(delivery); ok {
		s.deliveries.Begin(last.Sequence())
	}
	s.clock.own.Store(own)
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

// maxTries limits how often a call is made if other relays begin new lines meanwhile.
const maxTries = 10

// callOn runs a call on a connection, with the clock of this relay.
func (s *Store) callOn(c redis.Conn, name string, args ...any) (r reply, err error) {
	for range maxTries {
		line := *s.clock.line.Load()
		own := s.clock.own.Load()
		now, wall := own.Now()
		if !s.opts.ListExpired {
			wall = time.Time{}
		}
		r, err = run(c, name, now, onLine(line, own, wall), args...)
		switch {
		case errors.Is(err, errLost): // somebody has deleted all keys
			err = s.begin(c)
		case errors.Is(err, errOtherLine):
			err = s.followLine(c, line)
		default:
			return r, err
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, errors.New("the clock of the store changes all the time")
}

// onLine returns what a call needs to know about the clock of its caller: its line, the wall-clock time, and the record
// of the clock. With the zero time, the call lists nothing as expired.
func onLine(line string, own *age.Clock, wall time.Time) []byte {
	var millis int64
	if !wall.IsZero() {
		millis = max(wall.UnixMilli(), 1)
	}
	return append(appendNumber([]byte(line), millis), own.Save()...)
}
