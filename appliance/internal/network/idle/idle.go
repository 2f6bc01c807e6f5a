// Package idle ends calls that stand still or are very slow, however long they take as a
// whole. It knows contexts and readers, and does not know HTTP.
package idle

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"time"
)

// MinSpeed is the speed, in bytes per second, below which a call is idle. A server could
// otherwise hold a client forever with a byte every few seconds. Relays ask the same of
// their clients. Tor is many times as fast, even on a bad circuit.
const MinSpeed = 1 << 10

const (
	// maxBuffered is how many bytes of an upload may still be in the buffers of the system and of a proxy, such as Tor,
	// on a line as slow as MinSpeed. On a faster line, more have the time to leave.
	maxBuffered = 1 << 20
	// drainedPerTimeout is how many of them must leave within one timeout: MinSpeed, if that is a minute.
	drainedPerTimeout = 60 * MinSpeed
)

// ErrTimeout is the cause of a context that a Timer canceled.
var ErrTimeout = errors.New("nothing was sent or received for too long, or less than 1 KiB per second")

// Timer cancels the context of one call when the call is idle. It is safe for concurrent
// use.
type Timer struct {
	timeout time.Duration
	cancel  context.CancelCauseFunc

	mu       sync.Mutex // guards all below
	timer    *time.Timer
	left     time.Duration // when the timer was started or paused
	started  time.Time     // zero while it is paused
	moved    int64         // bytes since the timeout began
	wait     time.Duration // that the server was asked for, until its answer begins
	buffered int64         // bytes of an upload that may not have arrived
}

// WithTimeout returns a copy of ctx that is canceled, with the cause ErrTimeout, when the
// call is slower than MinSpeed for the length of timeout. At the start it may be idle for
// wait longer, since the server was asked to wait that long. A timeout of 0 never
// expires. The caller must call Stop.
func WithTimeout(ctx context.Context, timeout, wait time.Duration) (context.Context, *Timer) {
	if timeout <= 0 {
		timeout = math.MaxInt64
		wait = 0
	}
	ctx, cancel := context.WithCancelCause(ctx)
	t := &Timer{timeout: timeout, cancel: cancel, wait: wait, left: timeout + wait, started: time.Now()}
	t.timer = time.AfterFunc(t.left, func() { cancel(ErrTimeout) })
	return ctx, t
}

// Reset starts the timeout anew. Call it once, when the answer begins.
func (t *Timer) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buffered = 0
	t.wait = 0
	t.reset(0)
}

// reset starts the timeout anew, and adds extra to it.
func (t *Timer) reset(extra time.Duration) {
	t.left = t.timeout + extra
	t.moved = 0
	if t.timeout < math.MaxInt64/(2+maxBuffered/drainedPerTimeout) {
		t.left += t.timeout * time.Duration(t.buffered/drainedPerTimeout)
	}
	if !t.started.IsZero() {
		t.start()
	}
}

func (t *Timer) start() {
	t.started = time.Now()
	t.timer.Reset(t.left)
}

// Progress counts bytes that were sent or received. The timeout starts anew when they are
// as many as MinSpeed requires in that time.
func (t *Timer) Progress(bytes int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.moved += int64(bytes)
	if t.moved >= int64(t.timeout.Seconds()*MinSpeed) {
		t.reset(0)
	}
}

// Pause stops the time while the caller does not wait for the server, for example because
// it writes to a slow disk.
func (t *Timer) Pause() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.started.IsZero() {
		t.left -= time.Since(t.started)
		t.started = time.Time{}
		t.timer.Stop()
	}
}

// Resume ends a pause.
func (t *Timer) Resume() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.started.IsZero() {
		t.start()
	}
}

// Stop stops the timer and cancels the context.
func (t *Timer) Stop() {
	t.timer.Stop()
	t.cancel(nil)
}

// Reader returns a reader that calls Progress for the bytes it reads from r.
func (t *Timer) Reader(r io.Reader) io.Reader { return reader{r, t} }

type reader struct {
	io.Reader
	timer *Timer
}

func (r reader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.timer.Progress(n)
	return n, err
}

// Upload is like Reader for the body of a request. Each read starts the timeout anew, because the connection has taken
// all earlier bytes. Buffers take many at once, and then drain unseen, so the timeout grows with the bytes that were
// read, until Reset.
func (t *Timer) Upload(r io.Reader) io.Reader { return upload{r, t} }

type upload reader

func (u upload) Read(p []byte) (int, error) {
	n, err := u.Reader.Read(p)
	u.timer.mu.Lock()
	defer u.timer.mu.Unlock()
	u.timer.buffered = min(u.timer.buffered+int64(n), maxBuffered)
	if n > 0 {
		u.timer.reset(u.timer.wait)
	}
	return n, err
}
