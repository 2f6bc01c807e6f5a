package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// All relays have the same age of the store. Each advances it by the time since its own boot, so no clock that can
// be set expires anything. Relays that agree on the age are on one timeline, which has a random name in the field "line"
// of storeKey.
//
// A checkpoint says which age the store had at a time of the server's clock. Its fields begin with "mark". A relay that
// starts takes its age from a recent checkpoint. If it cannot be sure of that age, it begins a new timeline. Calls on the
// old timeline are then refused, and their relays go back to the age of the new one. Mail can therefore live longer, but
// not shorter.

const (
	// noTimeline is the timeline of a store that no relay of this version has used. All names of timelines have its length.
	noTimeline = "----------------"

	// maxCheckpointInterval is how often a running relay renews a checkpoint that is right, at least.
	maxCheckpointInterval = time.Minute
	// maxCheckpointAge is how much time the server's clock alone can add to the age.
	maxCheckpointAge = maxCheckpointInterval + 15*time.Second
	// clockTolerance is how much two clocks may differ and still agree.
	clockTolerance = 100 * time.Millisecond
)

// checkpoint is the age of the store at one moment.
type checkpoint struct {
	age          time.Duration
	server, wall time.Time // that moment on the server's clock and on the relay's
	state        relayState
}

// relayState describes the relay that has made a checkpoint.
type relayState string

const (
	running relayState = "running"
	pending relayState = "pending" // only earlier releases write this; such a relay may still add the time for which its machine was off
	stopped relayState = "stopped"
)

// clockReading is what the server says about the time.
type clockReading struct {
	timeline   string
	saved      time.Duration // the highest age that a relay has saved
	record     []byte        // the input of age.Restore
	server     time.Time
	checkpoint checkpoint
	sameServer bool          // the server has not been restarted or replaced since the checkpoint
	sent       time.Duration // the time since boot before the call
}

func (s *Store) readClock(c redis.Conn) (clockReading, error) {
	sent := s.opts.Clock.Elapsed()
	r, err := run(c, "read_clock", 0, nil)
	if err != nil {
		return clockReading{}, err
	}
	return clockReading{
		timeline: r.text(0), saved: r.age(1), record: r.bytes(2), server: time.UnixMilli(r.number(3)),
		checkpoint: checkpoint{r.age(4), time.UnixMilli(r.number(5)), time.UnixMilli(r.number(6)), relayState(r.text(7))},
		sameServer: r.number(8) == 1, sent: sent,
	}, nil
}

// sinceCheckpoint returns the time since the checkpoint. It is negative if the server's clock was set back.
func (r clockReading) sinceCheckpoint() time.Duration { return r.server.Sub(r.checkpoint.server) }

// estimate returns the age of the store, if the server's clock has not jumped since the checkpoint.
func (r clockReading) estimate() time.Duration { return r.checkpoint.age + max(r.sinceCheckpoint(), 0) }

func (r clockReading) isRecent() bool {
	return r.timeline != noTimeline && r.sameServer && r.sinceCheckpoint() >= 0 && r.sinceCheckpoint() <= maxCheckpointAge
}

func agree(a, b time.Duration) bool { return (a - b).Abs() <= clockTolerance }

func newTimeline() string { return rand.Text()[:len(noTimeline)] }

// joinTimeline returns the clock of a relay that starts. The caller holds clock.mu.
func (s *Store) joinTimeline(c redis.Conn) (own *age.Clock, err error) {
	for range maxTries {
		if own, err = s.tryJoining(c); !errors.Is(err, errOtherTimeline) {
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
	switch byWall := r.checkpoint.age + s.opts.Clock.Now().Sub(r.checkpoint.wall); {
	case !r.isRecent():
	case r.checkpoint.state == stopped:
		if !known {
			own.Raise(r.estimate())
		}
	case !sure || !agree(own.Age(), byWall): // a running relay would have renewed the checkpoint after a jump
		own.Set(r.estimate())
		known = true
		sure = agree(r.estimate(), byWall)
	}
	own.Raise(r.saved)
	timeline := r.timeline
	if !sure || timeline == noTimeline || r.checkpoint.state == pending {
		timeline = newTimeline()
	}
	if err := s.saveCheckpoint(c, own, r.timeline, timeline, running); err != nil {
		return nil, err
	}
	if !known {
		_, err = run(c, "end_challenges", 0, nil)
	}
	s.clock.last = r
	s.clock.timeline.Store(&timeline)
	return own, err
}

// saveCheckpoint saves a checkpoint on the timeline to. It returns errOtherTimeline unless the store is on the timeline from.
func (s *Store) saveCheckpoint(c redis.Conn, own *age.Clock, from, to string, state relayState) error {
	own.Raise(0) // brings the record up to date
	_, err := run(c, "save_checkpoint", own.Age(), clockArgument(from, own, time.Time{}), to, s.opts.Clock.Now().UnixMilli(), string(state))
	return err
}

// leaveTimeline records that this relay no longer watches the server's clock. Other relays then renew the checkpoint.
func (s *Store) leaveTimeline() {
	own := s.clock.own.Load()
	if own == nil || s.down.Load() {
		return
	}
	// After a failure the store is as after a crash.
	_ = s.runQuietly(func(c redis.Conn) error {
		timeline := *s.clock.timeline.Load()
		return s.saveCheckpoint(c, own, timeline, timeline, stopped)
	})
}

// relayClock is what this relay knows about the time.
type relayClock struct {
	own      atomic.Pointer[age.Clock] // nil before the first connection
	timeline atomic.Pointer[string]    // the timeline of own; it is stored after own is changed, and loaded before own is read
	jumped   atomic.Bool               // the server's clock has jumped forward, and the TTLs are not extended yet

	mu   sync.Mutex // guards last, and setting own and timeline; held during calls
	last clockReading
}

// restoreClock continues the clock and the ids of the deliveries, once. oldPolicies means that the use of the policies is
// not recorded yet.
func (s *Store) restoreClock(c redis.Conn, delivery string, oldPolicies bool) error {
	if s.clock.own.Load() != nil {
		return nil
	}
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	if s.clock.own.Load() != nil {
		return nil
	}
	own, err := s.joinTimeline(c)
	if err == nil && oldPolicies {
		now, _ := own.Now()
		_, err = run(c, "adopt_policies", now, clockArgument(*s.clock.timeline.Load(), own, time.Time{}))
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

// maxTries limits how often a call is made if other relays begin new timelines meanwhile.
const maxTries = 10

// callOn runs a call on a connection, with the clock of this relay.
func (s *Store) callOn(c redis.Conn, name string, args ...any) (r reply, err error) {
	for range maxTries {
		timeline := *s.clock.timeline.Load()
		own := s.clock.own.Load()
		now, wall := own.Now()
		if !s.opts.ListExpired {
			wall = time.Time{}
		}
		r, err = run(c, name, now, clockArgument(timeline, own, wall), args...)
		switch {
		case errors.Is(err, errLost): // somebody has deleted all keys
			err = s.prepare(c)
		case errors.Is(err, errOtherTimeline):
			err = s.switchTimeline(c, timeline)
		default:
			return r, err
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, errors.New("the clock of the store changes all the time")
}

// clockArgument returns what a call needs to know about the clock of its caller: its timeline, the wall-clock time, and
// the record of the clock. With the zero time, the call lists nothing as expired.
func clockArgument(timeline string, own *age.Clock, wall time.Time) []byte {
	var millis int64
	if !wall.IsZero() {
		millis = max(wall.UnixMilli(), 1)
	}
	return append(appendNumber([]byte(timeline), millis), own.Save()...)
}

const (
	// clockCheckInterval is how often a running relay compares its clock with the checkpoint. That writes nothing if they agree.
	clockCheckInterval = time.Second
	// minJump is the smallest jump of the server's clock after which the TTLs of the mail are extended.
	minJump = 2 * time.Second
)

// switchTimeline moves this relay to the timeline of the store after a call on the timeline old was refused.
func (s *Store) switchTimeline(c redis.Conn, old string) error {
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	if *s.clock.timeline.Load() != old {
		return nil
	}
	_, err := s.syncClock(c)
	if errors.Is(err, errOtherTimeline) || errors.Is(err, errLost) {
		return nil // the next call is refused again
	}
	return err
}

// syncClock makes the clock of this relay agree with the others. The caller holds clock.mu.
func (s *Store) syncClock(c redis.Conn) (clockReading, error) {
	r, err := s.readClock(c)
	if err == nil && s.address.Movable && r.timeline != *s.clock.timeline.Load() {
		// This may be a new store in database 0, after the mail has moved.
		if err = s.selectDatabase(c); err == nil {
			r, err = s.readClock(c)
		}
	}
	if err != nil {
		return r, err
	}
	own := s.clock.own.Load()
	moved := r.timeline != *s.clock.timeline.Load()
	if moved && r.timeline != noTimeline {
		own.Set(min(own.Age(), r.estimate()))
	}
	own.Raise(r.saved)
	if r.isRecent() && r.checkpoint != s.clock.last.checkpoint {
		// The checkpoint was made after the last reading. If the server's clock has jumped since, the error is small.
		passed := min(r.sinceCheckpoint(), s.opts.Clock.Elapsed()-s.clock.last.sent, 2*clockCheckInterval)
		if ahead := r.checkpoint.age + passed; ahead > own.Age()+clockTolerance {
			own.Raise(ahead)
		}
	}
	s.detectJump(r)
	timeline := r.timeline
	if moved && (timeline == noTimeline || r.checkpoint.state == pending) {
		timeline = newTimeline() // the time that is pending would shorten the life of this relay's mail
		if err := s.saveCheckpoint(c, own, r.timeline, timeline, running); err != nil {
			return r, err
		}
	}
	s.clock.timeline.Store(&timeline)
	return r, nil
}

// detectJump remembers a reading, and whether the server's clock has jumped forward since the last one.
func (s *Store) detectJump(r clockReading) {
	last := s.clock.last
	s.clock.last = r
	if jump := r.server.Sub(last.server) - (s.opts.Clock.Elapsed() - last.sent); jump >= minJump {
		s.log.Warn("the clock of Redis has jumped forward; Redis has deleted the mail that had less time left, and the relay extends the expiry of the rest",
			"address", s.address.Shown, "jump", jump.Round(time.Second))
		s.clock.jumped.Store(true)
	}
}

// watchClock follows the other relays, and renews the checkpoint if it is old or wrong.
func (s *Store) watchClock(c redis.Conn) error {
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	r, err := s.syncClock(c)
	own := s.clock.own.Load()
	timeline := *s.clock.timeline.Load()
	if err != nil || r.isRecent() && r.sinceCheckpoint() < s.checkpointInterval() && r.checkpoint.state == running && agree(own.Age(), r.estimate()) {
		return err
	}
	return s.saveCheckpoint(c, own, timeline, timeline, running)
}

// checkpointInterval returns how often the checkpoint is renewed. That is a small part of the life of mail, because a relay
// of an older version that starts is behind by up to that time.
func (s *Store) checkpointInterval() time.Duration {
	return min(maxCheckpointInterval, cmp.Or(s.opts.MessageTTL/20, maxCheckpointInterval))
}

// runQuietly runs f on a connection for up to a second. It logs no failure; the next call that needs the server does.
func (s *Store) runQuietly(f func(redis.Conn) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := s.pool.GetContext(ctx)
	if err != nil {
		return err
	}
	defer s.release(c)
	return f(withDeadline(ctx, c))
}

// runChecks watches the clock and surveys the mail until ctx ends.
func (s *Store) runChecks(ctx context.Context) {
	tick := time.NewTicker(clockCheckInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		err := s.runQuietly(s.watchClock)
		if err == nil && s.clock.jumped.Swap(false) {
			if err = s.extendTTLs(ctx); err != nil {
				s.clock.jumped.Store(true)
			}
		}
		if err == nil {
			err = s.surveyIfDue(ctx)
		}
		if err != nil && ctx.Err() == nil {
			s.log.Debug("the clock and the totals temporarily cannot be compared with Redis", "cause", err)
		}
	}
}

// extendTTLs makes the server keep all mail until it expires by the age of the store. It then removes what the server has
// deleted, before its clock may go back.
func (s *Store) extendTTLs(ctx context.Context) error {
	for scan := s.newScan(); !scan.ended; {
		r, err := s.call(ctx, "prolong", scan.cursor)
		if err != nil {
			return err
		}
		scan.advance(r.text(0))
	}
	return s.removeExpired(ctx, "expire")
}
