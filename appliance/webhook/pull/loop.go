package pull

import (
	"container/heap"
	"context"
	"math/rand/v2"
	"time"
)

// eventLoop runs functions one after the other on the goroutine of Run, which owns all state. Worker goroutines call
// relays and handlers, and return a callback for the loop to run.
type eventLoop struct {
	done    chan func()
	idle    chan func()   // goroutines that have worked wait here for more
	ended   chan struct{} // closed when Run returns
	working int           // how many goroutines work for the loop
	pausing int           // how many timers started by pause are outstanding
	alarms  alarms        // scheduled callbacks

	awake time.Duration // a clock that stands still while the computer sleeps
	woke  time.Time     // when awake was last advanced
}

// The monotonic clock goes on during sleep on some systems. A longer gap than maxTick between two ticks is taken for sleep.
const (
	tick    = 2 * time.Second
	maxTick = tick + time.Second
)

func newEventLoop() eventLoop {
	return eventLoop{done: make(chan func()), idle: make(chan func()), ended: make(chan struct{})}
}

// work runs f in a goroutine, and then what f returns on the goroutine of Run.
func (e *eventLoop) work(f func() (then func())) {
	e.working++
	job := func() {
		then := f()
		e.done <- func() { e.working--; then() }
	}
	select {
	case e.idle <- job:
	default:
		go e.workWhileBusy(job)
	}
}

// maxIdle is how long a goroutine waits for more work. A new one would have to grow its stack again.
const maxIdle = time.Second

func (e *eventLoop) workWhileBusy(job func()) {
	for timer := time.NewTimer(maxIdle); ; {
		job()
		timer.Reset(maxIdle)
		select {
		case job = <-e.idle:
		case <-timer.C:
			return
		case <-e.ended:
			return
		}
	}
}

// pause is like after, but keeps a Run with Once from returning before f has run.
func (e *eventLoop) pause(pause time.Duration, f func()) {
	e.pausing++
	e.after(pause, func() { e.pausing--; f() })
}

// after runs f after a pause.
func (e *eventLoop) after(pause time.Duration, f func()) {
	heap.Push(&e.alarms, alarm{time.Now().Add(pause), f})
}

// wait blocks until an event arrives, ctx ends or pause elapses, and then handles all ready events. e.awake is accurate
// only if pause is at most tick.
func (e *eventLoop) wait(ctx context.Context, pause time.Duration) {
	if len(e.alarms) > 0 {
		pause = min(pause, time.Until(e.alarms[0].at))
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	ended := ctx.Done()
	if ctx.Err() != nil {
		ended = nil
	}
	select {
	case f := <-e.done:
		f()
	case <-timer.C:
	case <-ended:
	}
	e.awakeTime()
	for e.next() {
	}
}

// awakeTime advances e.awake, and returns it.
func (e *eventLoop) awakeTime() time.Duration {
	now := time.Now()
	e.awake += min(now.Sub(e.woke), maxTick)
	e.woke = now
	return e.awake
}

// next handles an event that has happened, and reports whether there was one.
func (e *eventLoop) next() bool {
	select {
	case f := <-e.done:
		f()
		return true
	default:
	}
	if len(e.alarms) == 0 || time.Until(e.alarms[0].at) > 0 {
		return false
	}
	heap.Pop(&e.alarms).(alarm).run()
	return true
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

// backoff is an exponential backoff from min to max. Half of each delay is jitter, so that the clients of a relay do not
// all reconnect at once.
type backoff struct {
	min, max time.Duration
	last     time.Duration
}

func (b *backoff) reset() { b.last = 0 }

// next returns the next delay.
func (b *backoff) next() time.Duration {
	b.last = min(max(b.min, 2*b.last), b.max)
	return b.last/2 + rand.N(b.last/2+1)
}

// after returns the delay after the given number of failures.
func (b backoff) after(failures int) time.Duration {
	b.last = b.max
	if failures < 30 {
		b.last = min(b.min<<(failures-1), b.max) / 2
	}
	return b.next()
}
