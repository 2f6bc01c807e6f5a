package connlimit

import (
	"context"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// MaxHeaderBytes limits the size of all headers of a request. It is for http.Server.MaxHeaderBytes.
const MaxHeaderBytes = footprint.MaxHeaderBytes

const (
	maxStreams   = 8        // streams of one connection
	streamWindow = 64 << 10 // bytes of a body that may arrive before the handler reads them

	// connectionWindow has room for the windows of all streams. With less, a body that waits for memory
	// would stop the other bodies on its connection, even the one whose memory it waits for.
	connectionWindow = maxStreams * streamWindow
)

// HTTP2Limits returns limits on what one HTTP/2 connection can make the server hold before a
// handler reads from it. The library's own limits allow several megabytes.
func HTTP2Limits() *http.HTTP2Config {
	return &http.HTTP2Config{
		MaxConcurrentStreams:          maxStreams,
		MaxReadFrameSize:              16 << 10,
		MaxReceiveBufferPerConnection: connectionWindow,
		MaxReceiveBufferPerStream:     streamWindow,
		SendPingTimeout:               time.Minute,
		PingTimeout:                   StallTimeout,
	}
}

// AllowHTTP2 reports whether conn may use HTTP/2, and counts it if so. One in 32 connections may, and
// of these a source may have a quarter. A client that does not read answers can make the server hold
// five megabytes for each HTTP/2 connection: maps of announced trailers, and answers to 10,000 frames.
// No setting limits that. The other clients lose little, since they use HTTP/1 instead. conn may be nil.
func (conn *Conn) AllowHTTP2() bool {
	if conn == nil {
		return true
	}
	l := conn.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	limits := []quota.Limit{{Name: "HTTP/2", Max: int64(max(l.max/32, 1))}}
	if conn.source != "" {
		limits = append(limits, quota.Limit{Name: "HTTP/2 " + conn.source, Max: int64(max(l.max/128, 1))})
	}
	if _, open := l.open[conn]; !open || !l.used.Allows(1, limits...) {
		return false
	}
	conn.http2 = limits
	l.used.Add(1, limits...)
	conn.frames = &frameLimit{since: time.Now()}
	return true
}

// http2Pause is how long a closed HTTP/2 connection still counts. Otherwise a client could get a new
// frameBurst as fast as it can connect.
const http2Pause = 10 * time.Second

// endHTTP2 stops counting a closed HTTP/2 connection after http2Pause.
func (l *Limiter) endHTTP2(limits []quota.Limit) {
	time.AfterFunc(http2Pause, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.used.Add(-1, limits...)
	})
}

const (
	// A client may send frameBurst bytes of HTTP/2 frames that carry no body, and then frameRate bytes
	// a second. That is enough for 100 requests a second. The burst covers bodies that have arrived but
	// were not yet read.
	frameBurst = connectionWindow + 32<<10
	frameRate  = 16 << 10
)

// frameLimit slows down a flood of PING, SETTINGS, RST_STREAM or HEADERS frames, which costs the client
// little and would take all of the processor. Only the goroutine that reads uses it.
type frameLimit struct {
	since   time.Time
	counted int64   // bytes of frames until then
	excess  float64 // bytes that frameRate has not covered yet
}

// delay returns how long the next read must wait. frames is the number of bytes read so far that were
// not part of a body.
func (f *frameLimit) delay(frames int64, now time.Time) time.Duration {
	covered := frameRate * now.Sub(f.since).Seconds()
	f.excess = max(f.excess+float64(frames-f.counted)-covered, 0)
	f.since, f.counted = now, frames
	return time.Duration(max(f.excess-frameBurst, 0) / frameRate * float64(time.Second))
}

const (
	// maxStreamWrite is how many bytes of an HTTP/2 answer must be accepted within the timeout.
	maxStreamWrite = 16 << 10
	// lingerTime is how long a stream with an unread body stays open after its answer.
	lingerTime = 200 * time.Millisecond
)

// LimitStreams returns a handler that ends an HTTP/2 answer whose client accepts no bytes for the
// timeout. The timeout of the connection does not notice such a client, which acknowledges every
// byte but keeps the stream's flow-control window closed. It belongs after LimitBodies.
func LimitStreams(timeout time.Duration) func(next http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.ProtoMajor != 2 {
				next.ServeHTTP(w, r)
				return
			}
			stream := &streamWriter{w, http.NewResponseController(w), timeout, ConnOf(request.Of(r).Conn)}
			body, limited := r.Body.(*body)
			next.ServeHTTP(stream, r)
			if limited && !body.complete.Load() {
				body.memory.FreeAll()
				stream.linger(r.Context())
			}
			stream.startTimeout() // this covers the rest, which the server writes after the handler
		})
	}
}

// streamWriter gives each piece of an answer the timeout. It has no deadline between two writes:
// on HTTP/2 that would end the stream even while the handler waits for something else.
type streamWriter struct {
	http.ResponseWriter
	control *http.ResponseController
	timeout time.Duration
	conn    *Conn // may be nil
}

// Write returns once the stream has all of p, or the client stalls.
func (w *streamWriter) Write(p []byte) (written int, err error) {
	defer w.conn.waitForClient()() // the connection's own Write does not wait for the stream's window
	defer w.stopTimeout()
	for {
		w.startTimeout()
		piece := p[written:min(len(p), written+maxStreamWrite)]
		n, err := w.ResponseWriter.Write(piece)
		written += n
		if err != nil || written == len(p) {
			return written, err
		}
	}
}

// FlushError sends what is buffered, within the timeout. It is for http.ResponseController.
func (w *streamWriter) FlushError() error {
	defer w.conn.waitForClient()()
	defer w.stopTimeout()
	w.startTimeout()
	return w.control.Flush()
}

// linger sends the answer ahead of the reset with which the server ends an unread body. Debian 12's curl loses
// the text of an answer if both arrive together.
func (w *streamWriter) linger(ctx context.Context) {
	if w.FlushError() != nil {
		return
	}
	times.Sleep(ctx, lingerTime)
}

// The server's writer for HTTP/2 returns no error for a deadline.
func (w *streamWriter) startTimeout() { _ = w.control.SetWriteDeadline(time.Now().Add(w.timeout)) }
func (w *streamWriter) stopTimeout()  { _ = w.control.SetWriteDeadline(time.Time{}) }

// Unwrap lets http.ResponseController find the wrapped writer.
func (w *streamWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
