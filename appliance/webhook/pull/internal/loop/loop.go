// Package loop runs functions one after the other on one goroutine, which owns all state of a pull. Worker goroutines call
// relays and handlers, and return a callback for the loop to run.
//
// It does not know what the functions do.
package loop

import (
	"container/heap"
	"context"
	"errors"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

// Loop is an event loop. Only Ask may be called from another goroutine than the one that calls Wait.
type Loop struct {
	done    chan func()
	idle    chan func()   // goroutines that have worked wait here for more
	ended   chan struct{} // closed by End
	working int           // how many goroutines work for the loop
	pausing int           // how many timers started by Pause are outstanding
	alarms  alarms        // scheduled callbacks

	awake time.Duration // a clock that stands still while the computer sleeps
	woke  time.Time     // when awake was last advanced
}

// The monotonic clock goes on during sleep on some systems. A longer gap than MaxTick between two ticks is taken for sleep.
const (
	Tick    = 2 * time.Second
	MaxTick = Tick + time.Second
)

// New returns a Loop without work.
func New() *Loop {
	return &Loop{done: make(chan func()), idle: make(chan func()), ended: make(chan struct{})}
}

// Work runs f in a goroutine, and then what f returns on the loop.
func (l *Loop) Work(f func() (then func())) {
	l.working++
	job := func() {
		then := f()
		l.done <- func() { l.working--; then() }
	}
	select {
	case l.idle <- job:
	default:
		go l.workWhileBusy(job)
	}
}

// maxIdle is how long a goroutine waits for more work. A new one would have to grow its stack again.
const maxIdle = time.Second

func (l *Loop) workWhileBusy(job func()) {
	for timer := time.NewTimer(maxIdle); ; {
		job()
		timer.Reset(maxIdle)
		select {
		case job = <-l.idle:
		case <-timer.C:
			return
		case <-l.ended:
			return
		}
	}
}

// Pause is like After, but IsPausing reports true until f has run.
func (l *Loop) Pause(pause time.Duration, f func()) {
	l.pausing++
	l.After(pause, func() { l.pausing--; f() })
}

// After runs f after a pause.
func (l *Loop) After(pause time.Duration, f func()) {
	heap.Push(&l.alarms, alarm{time.Now().Add(pause), f})
}

// Wait blocks until an event arrives, ctx ends or pause elapses, and then handles all ready events. Awake is accurate
// only if pause is at most Tick.
func (l *Loop) Wait(ctx context.Context, pause time.Duration) {
	if len(l.alarms) > 0 {
		pause = min(pause, time.Until(l.alarms[0].at))
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	ended := ctx.Done()
	if ctx.Err() != nil {
		ended = nil
	}
	select {
	case f := <-l.done:
		f()
	case <-timer.C:
	case <-ended:
	}
	l.Awake()
	for l.next() {
	}
}

// Awake returns the reading of a clock that stands still while the computer sleeps. It is above 0.
func (l *Loop) Awake() time.Duration {
	now := time.Now()
	l.awake += min(now.Sub(l.woke), MaxTick)
	l.woke = now
	return l.awake
}

// next handles an event that has happened, and reports whether there was one.
func (l *Loop) next() bool {
	select {
	case f := <-l.done:
		f()
		return true
	default:
	}
	if len(l.alarms) == 0 || time.Until(l.alarms[0].at) > 0 {
		return false
	}
	heap.Pop(&l.alarms).(alarm).run()
	return true
}

// IsWorking reports whether a callback of Work is still to come.
func (l *Loop) IsWorking() bool { return l.working > 0 }

// IsPausing reports whether a callback of Pause is still to come.
func (l *Loop) IsPausing() bool { return l.pausing > 0 }

// Ask calls begin on the loop, and waits for the result of the work that it starts. It returns ErrEnded after End.
func (l *Loop) Ask(ctx context.Context, begin func(result chan<- error)) error {
	result := make(chan error, 1)
	select {
	case l.done <- func() { begin(result) }:
	case <-l.ended:
		return ErrEnded
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-result:
		return err
	case <-l.ended:
		return ErrEnded
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ErrEnded means that End was called.
var ErrEnded = errors.New("holdmail pull has ended")

// End waits for all work, and ends the goroutines.
func (l *Loop) End() {
	for l.working > 0 {
		(<-l.done)()
	}
	close(l.ended)
}

// Finishing returns a context that ends a timeout after ctx.
func Finishing(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		times.Sleep(later, timeout)
		cancel()
	})
	return later, func() { stop(); cancel() }
}

type alarm struct {
	at  time.Time
	run func()
}

// alarms is a heap with the earliest first.
type alarms []alarm

func (a alarms) Len() int           { return len(a) }
func (a alarms) Less(i, j int) bool { return a[i].at.Before(a[j].at) }
func (a alarms) Swap(i, j int)      { a[i], a[j] = a[j], a[i] }
func (a *alarms) Push(x any)        { *a = append(*a, x.(alarm)) }
func (a *alarms) Pop() any {
	last := (*a)[len(*a)-1]
	(*a)[len(*a)-1] = alarm{} // this frees its memory
	*a = (*a)[:len(*a)-1]
	return last
}
