package redis

import (
	"crypto/rand"
	"errors"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage/age"
)

// All relays have the same age of the store. Each advances it by the time since its own boot, so no clock that can
// be set expires anything. Relays whose ages agree are on one line, which has a random name in Redis.
//
// A mark says which age the store had at a time of the server's clock. A relay that starts takes its age from a recent
// mark. If it cannot be sure of that age, it begins a new line. Calls on the old line are then refused, and their
// relays go back to the age of the new one. Mail can therefore live longer, but not shorter.

const (
	// noLine is the line of a store that no relay of this version has used. All names of lines have its length.
	noLine = "----------------"

	// markEvery is how often a running relay renews a mark that is right, at least.
	markEvery = time.Minute
	// maxMarkAge is how much time the server's clock alone can add to the age.
	maxMarkAge = markEvery + 15*time.Second
	// tolerance is how much two clocks may differ and still agree.
	tolerance = 100 * time.Millisecond
)

// mark is the age of the store at one moment.
type mark struct {
	age          time.Duration
	server, wall time.Time // by the clocks of the server and of the relay
	state        markState
}

// markState describes the relay that has made a mark.
type markState string

const (
	running markState = "running"
	pending markState = "pending" // of an earlier release, which may still add the time for which its machine was off
	stopped markState = "stopped"
)

// reading is what the server says about the time.
type reading struct {
	line       string
	saved      time.Duration // the highest age that a relay has saved
	record     []byte        // for age.Restore
	server     time.Time
	mark       mark
	sameServer bool          // since the mark, the server has not been restarted or replaced
	sent       time.Duration // the time since boot before the call
}

func (s *Store) readClock(c redis.Conn) (reading, error) {
	sent := s.opts.Clock.Elapsed()
	r, err := run(c, "read_clock", 0, nil)
	if err != nil {
		return reading{}, err
	}
	return reading{
		line: r.text(0), saved: r.age(1), record: r.bytes(2), server: time.UnixMilli(r.number(3)),
		mark:       mark{r.age(4), time.UnixMilli(r.number(5)), time.UnixMilli(r.number(6)), markState(r.text(7))},
		sameServer: r.number(8) == 1, sent: sent,
	}, nil
}

// sinceMark is negative if the server's clock was set back.
func (r reading) sinceMark() time.Duration { return r.server.Sub(r.mark.server) }

// estimate returns the age of the store, if the server's clock has not jumped since the mark.
func (r reading) estimate() time.Duration { return r.mark.age + max(r.sinceMark(), 0) }

func (r reading) isRecent() bool {
	return r.line != noLine && r.sameServer && r.sinceMark() >= 0 && r.sinceMark() <= maxMarkAge
}

func agree(a, b time.Duration) bool { return (a - b).Abs() <= tolerance }

func newLine() string { return rand.Text()[:len(noLine)] }

// joinLine returns the clock of a relay that starts. The caller holds clock.mu.
func (s *Store) joinLine(c redis.Conn) (own *age.Clock, err error) {
	for range maxTries {
		if own, err = s.tryJoining(c); !errors.Is(err, errOtherLine) {
			break
		}
	}
	return own, err
}

func (s *Store) tryJoining(c redis.Conn) (*age.Clock, error) {
	r, err := s.readClock(c)
	if err != nil {
		return nil, err
	}
	own, known, err := age.Restore(s.opts.Clock, r.record)
	if err != nil {
		return nil, err
	}
	sure := age.SameBoot(s.opts.Clock, r.record)
	switch byWall := r.mark.age + s.opts.Clock.Now().Sub(r.mark.wall); {
	case !r.isRecent():
	case r.mark.state == stopped:
		if !known {
			own.Raise(r.estimate())
		}
	case !sure || !agree(own.Age(), byWall): // a running relay would have renewed the mark after a jump
		own.Set(r.estimate())
		known = true
		sure = agree(r.estimate(), byWall)
	}
	own.Raise(r.saved)
	line := r.line
	if !sure || line == noLine || r.mark.state == pending {
		line = newLine()
	}
	if err := s.markClock(c, own, r.line, line, running, !known); err != nil {
		return nil, err
	}
	if !known {
		_, err = run(c, "end_challenges", 0, nil)
	}
	s.clock.last = r
	s.clock.line.Store(&line)
	return own, err
}

// markClock makes a mark on the line to. It returns errOtherLine unless the store is on the line from. guessed means
// that own may lack time that has passed.
func (s *Store) markClock(c redis.Conn, own *age.Clock, from, to string, state markState, guessed bool) error {
	own.Raise(0) // brings the record up to date
	_, err := run(c, "mark_clock", own.Age(), onLine(from, own, time.Time{}), to, s.opts.Clock.Now().UnixMilli(), string(state), guessed)
	return err
}

// leaveLine notes that this relay no longer watches the server's clock. Other relays then renew the mark.
func (s *Store) leaveLine() {
	own := s.clock.own.Load()
	if own == nil || s.down.Load() {
		return
	}
	// After a failure the store is as after a crash.
	_ = s.quietly(func(c redis.Conn) error {
		line := *s.clock.line.Load()
		return s.markClock(c, own, line, line, stopped, false)
	})
}
