package connlimit

import (
	"io"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// Conn is a connection that counts towards a Limiter.
type Conn struct {
	*socketConn
	limiter *Limiter

	// The limiter's lock guards these.
	closed     chan struct{} // closed with the connection; nil before BeginHandshake
	limits     []quota.Limit
	source     string        // the client's source, which has an entry in limits; "" if the address identifies no client
	http2      []quota.Limit // the limits on HTTP/2 connections; nil on HTTP/1
	requests   int           // the number of HTTP/2 requests in progress
	answering  bool          // on HTTP/1: a request is in progress, or its answer is not yet out
	idleSince  time.Time     // valid while the connection is idle
	movedUntil int64         // bytes that had moved when the connection became busy

	bytesRead, bytesWritten atomic.Int64
	bodyBytes               atomic.Int64 // the bytes of request bodies that handlers have read
	waits                   stopwatch    // runs during reads of bodies and writes of answers

	frames *frameLimit // nil on HTTP/1
}

// Read counts the bytes that it reads.
func (conn *Conn) Read(p []byte) (int, error) {
	if conn.frames != nil {
		conn.slowDown()
	}
	n, err := conn.socketConn.Read(p)
	conn.bytesRead.Add(int64(n))
	return n, err
}

// slowDown delays the next read of an HTTP/2 connection.
func (conn *Conn) slowDown() {
	runtime.Gosched() // headConn.readPart explains why
	time.Sleep(conn.frames.delay(conn.bytesRead.Load()-conn.bodyBytes.Load(), time.Now()))
}

// BytesRead returns how many bytes have been read.
func (conn *Conn) BytesRead() int64 { return conn.bytesRead.Load() }

// maxPiece is how many bytes of an answer are written before they are counted. It is more than a
// TLS record.
const maxPiece = 20 << 10

// Write counts the bytes that it writes. It counts piece by piece, so that a connection with a
// long answer does not seem slower than one with short answers.
func (conn *Conn) Write(p []byte) (written int, err error) {
	defer conn.waitForClient()()
	for {
		n, err := conn.socketConn.Write(p[written:min(len(p), written+maxPiece)])
		written += n
		conn.bytesWritten.Add(int64(n))
		if err != nil || written == len(p) {
			return written, err
		}
	}
}

// Close closes the connection, which then no longer counts towards the limits.
func (conn *Conn) Close() error {
	conn.limiter.mu.Lock()
	conn.limiter.remove(conn)
	conn.limiter.mu.Unlock()
	return conn.socketConn.Close()
}

// waitForClient marks the connection as waiting for its client, to send or to receive, until
// done is called. conn may be nil.
func (conn *Conn) waitForClient() (done func()) {
	if conn == nil {
		return func() {}
	}
	conn.waits.start()
	return conn.waits.stop
}

// countsTowards reports whether the connection counts towards the limit of that name. Every
// connection counts towards "".
func (conn *Conn) countsTowards(limit string) bool {
	return limit == "" || slices.ContainsFunc(conn.limits, func(l quota.Limit) bool { return l.Name == limit })
}

// busy reports whether a request is in progress.
func (conn *Conn) busy() bool { return conn.requests > 0 || conn.answering }

// moved returns how many bytes have been transferred. Bytes that the peer has not acknowledged do
// not count: compared with what a slow client receives, the kernel buffers a lot.
func (conn *Conn) moved() int64 {
	return conn.bytesRead.Load() + conn.bytesWritten.Load() - int64(conn.unacknowledged())
}

// speed returns the bytes per second of a busy connection that has waited so long for its client.
// Time spent waiting for mail, memory or the disk says nothing about the client.
func (conn *Conn) speed(waited time.Duration) float64 {
	return float64(conn.moved()-conn.movedUntil) / max(waited, time.Millisecond).Seconds()
}

// startBusy begins to measure the speed.
func (conn *Conn) startBusy() {
	conn.waits.reset()
	conn.movedUntil = conn.moved()
}

// update changes the state of the connection's requests under the limiter's lock.
func (conn *Conn) update(change func()) {
	conn.limiter.mu.Lock()
	defer conn.limiter.mu.Unlock()
	change()
	conn.idleSince = time.Now()
	conn.limiter.changed.Broadcast()
}

// Limit returns a listener that accepts connections of inner while the Limiter allows. Besides the
// share of its source, each connection counts towards the given limits. inner must come from Listen or
// EndStalled.
func (l *Limiter) Limit(inner net.Listener, limits ...quota.Limit) net.Listener {
	return &listener{Listener: inner, limiter: l, limits: limits}
}

type listener struct {
	net.Listener
	limiter *Limiter
	limits  []quota.Limit
	closed  bool // guarded by the limiter's lock
}

// Accept waits for the next connection, and until the Limiter allows it.
func (l *listener) Accept() (net.Conn, error) {
	for {
		accepted, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		socket := accepted.(*socketConn)
		conn := &Conn{socketConn: socket, limiter: l.limiter, limits: l.limits}
		conn.setSource(l.limiter.sourceOf(socket.RemoteAddr()))
		if l.limiter.admit(conn, &l.closed) {
			return conn, nil
		}
		_ = socket.Close() // the client may have closed it already
	}
}

// Close also ends an Accept that waits for the Limiter.
func (l *listener) Close() error {
	l.limiter.mu.Lock()
	l.closed = true
	l.limiter.changed.Broadcast()
	l.limiter.mu.Unlock()
	return l.Listener.Close()
}

// ConnOf returns the Conn inside a connection, or nil if there is none. TLS and the PROXY protocol
// wrap connections.
func ConnOf(conn net.Conn) *Conn {
	for {
		switch outer := conn.(type) {
		case *Conn:
			return outer
		case interface{ NetConn() net.Conn }: // TLS
			conn = outer.NetConn()
		case interface{ Raw() net.Conn }: // the PROXY protocol
			conn = outer.Raw()
		default:
			return nil
		}
	}
}

// TrackRequests keeps a connection from being closed as idle while next answers a request on it, and from being
// reset before the client has read the answer.
func TrackRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := ConnOf(request.Of(r).Conn)
		switch {
		case conn == nil:
		case r.ProtoMajor == 1:
			conn.update(func() { conn.answering = true; conn.startBusy() }) // ConnState ends this
		default:
			conn.update(func() {
				conn.requests++
				if conn.requests == 1 {
					conn.startBusy()
				}
			})
			defer conn.update(func() { conn.requests-- })
		}
		serveAndLinger(next, w, r)
	})
}

// ConnState marks a connection as idle once an HTTP/1 answer is out. It is for
// http.Server.ConnState.
func ConnState(conn net.Conn, state http.ConnState) {
	if c, ok := conn.(interface{ expectHead(bool) }); ok && state != http.StateNew {
		c.expectHead(state == http.StateIdle)
	}
	if c := ConnOf(conn); c != nil && state == http.StateIdle {
		c.update(func() { c.answering = false })
	}
}

// smallBody is the size of a body that a client has written before any answer can arrive, in bytes.
const smallBody = 64 << 10

// serveAndLinger calls next, and lets the client read an answer that comes before the end of its upload.
//
// net/http waits a moment before it closes such a connection, unless the request has a length and "Connection: close",
// as those of nginx do. The connection would then be reset during the upload, and nginx may turn the refusal into a 502.
func serveAndLinger(next http.Handler, w http.ResponseWriter, r *http.Request) {
	if !r.Close || r.ContentLength <= smallBody {
		next.ServeHTTP(w, r)
		return
	}
	body := &watchedBody{ReadCloser: r.Body}
	r = r.WithContext(r.Context())
	r.Body = body
	next.ServeHTTP(w, r)
	if !body.ended.Load() {
		// A limit that is exceeded is the only way to ask net/http for that wait.
		_, _ = io.Copy(io.Discard, http.MaxBytesReader(w, io.NopCloser(strings.NewReader("x")), 0))
	}
}

// watchedBody notes whether a body has ended, broken off or stalled.
type watchedBody struct {
	io.ReadCloser
	ended atomic.Bool
}

// Read implements io.Reader.
func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.ended.Store(true)
	}
	return n, err
}

// stopwatch adds up the time during which at least one wait is in progress. The zero value is
// stopped at zero. It is safe for concurrent use.
type stopwatch struct {
	mu      sync.Mutex // guards the rest
	waits   int        // the number of waits in progress
	since   time.Time  // valid while there are waits
	elapsed time.Duration
}

func (s *stopwatch) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waits == 0 {
		s.since = time.Now()
	}
	s.waits++
}

func (s *stopwatch) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waits--
	if s.waits == 0 {
		s.elapsed += time.Since(s.since)
	}
}

// reset sets the time to zero. Waits in progress go on.
func (s *stopwatch) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since, s.elapsed = time.Now(), 0
}

// read returns the time since the last reset, and whether a wait is in progress.
func (s *stopwatch) read() (elapsed time.Duration, running bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waits == 0 {
		return s.elapsed, false
	}
	return s.elapsed + time.Since(s.since), true
}
