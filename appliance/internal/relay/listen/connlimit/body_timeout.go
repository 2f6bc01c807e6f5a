package connlimit

import (
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

const (
	// The next bodyPart bytes of a body must arrive within bodyPartTimeout: 1 KiB a second.
	bodyPart        = 60 << 10
	bodyPartTimeout = time.Minute

	// unreadTimeout is how long the server waits for the rest of a body that no handler read.
	unreadTimeout = 2 * time.Second
)

// Memory is the memory that all requests share, and the shares in it.
type Memory struct {
	*membudget.Budget
	PerSource int64 // bytes for the requests of one source
	Onion     int64 // bytes for all requests that come through Tor
}

// BeginFor returns a reservation that counts towards the share of a source. A source that
// identifies no client can be a gateway for all clients. Its requests may use the whole budget.
func (m Memory) BeginFor(from source.Source, preempt func()) *membudget.Reservation {
	var limits []quota.Limit
	if from.Known() {
		limits = append(limits, quota.Limit{Name: from.NetworkName(), Max: m.PerSource})
	}
	if from.Onion {
		limits = append(limits, quota.Limit{Name: from.Listener, Max: m.Onion})
	}
	return m.Open(preempt, limits...)
}

// LimitBodies returns a handler that opens a reservation in memory for each request, and ends
// bodies that arrive too slowly: after StallTimeout without a byte, or if bodyPart bytes take
// longer than bodyPartTimeout. It needs the request's source.
func LimitBodies(memory Memory) func(next http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer limitBody(w, r, memory)()
			next.ServeHTTP(w, r)
		})
	}
}

// limitBody opens the reservation of r, and returns a function to call at the end of r. It is not part
// of LimitBodies, so that its variables take no space on the stack of a request that waits.
func limitBody(w http.ResponseWriter, r *http.Request, memory Memory) (finish func()) {
	info := request.Of(r)
	if r.Body == nil || r.ContentLength == 0 {
		r.Body = http.NoBody // on HTTP/2, every request has a Body
		info.Memory = memory.BeginFor(info.Source, func() {})
		info.Memory.Received()
		return info.Memory.Close
	}
	b := &body{
		ReadCloser: r.Body,
		request:    info.Received,
		control:    http.NewResponseController(w),
		conn:       ConnOf(info.Conn),
		stream:     r.ProtoMajor == 2,
		partDue:    time.Now().Add(bodyPartTimeout),
	}
	b.memory = memory.BeginFor(info.Source, b.preempt)
	info.Memory, r.Body = b.memory, b
	return b.finish
}

// body is a request's body while it arrives. It owns the read deadline of the connection.
type body struct {
	io.ReadCloser
	request   *http.Request // the server's own request, not a handler's copy; may be nil
	control   *http.ResponseController
	memory    *membudget.Reservation
	conn      *Conn // may be nil
	stream    bool  // the request uses HTTP/2, where a deadline ends the body even while nothing reads it
	part      int   // bytes of the current part that have arrived
	partDue   time.Time
	complete  atomic.Bool // a handler may leave the reading to another goroutine
	preempted atomic.Bool

	mu       sync.Mutex // guards finished; held while the deadline is set
	finished bool       // the handler has returned, and control must not be used any more
}

// Read waits for the next bytes. It returns membudget.ErrPreempted if the request had to give
// its memory to a faster one.
func (b *body) Read(p []byte) (int, error) {
	b.setDeadline(times.Earlier(time.Now().Add(StallTimeout), b.partDue))
	if b.preempted.Load() { // preempt may have run just before the deadline was set
		return 0, membudget.ErrPreempted
	}
	done := b.conn.waitForClient()
	n, err := b.ReadCloser.Read(p)
	done()
	b.memory.Progress(n)
	if b.conn != nil {
		b.conn.bodyBytes.Add(int64(n))
	}
	b.part += n
	if b.part >= bodyPart {
		b.part, b.partDue = 0, time.Now().Add(bodyPartTimeout)
	}
	switch {
	case err == io.EOF:
		b.complete.Store(true)
		b.memory.Received()
		if b.request != nil {
			b.request.Trailer = nil // no handler needs it, and it may have a thousand names
		}
		b.setDeadline(time.Time{})
	case err != nil && b.preempted.Load():
		err = membudget.ErrPreempted
	case err == nil && b.stream:
		b.setDeadline(time.Time{})
	}
	return n, err
}

// preempt ends a Read in progress. It is safe for concurrent use.
func (b *body) preempt() {
	b.preempted.Store(true)
	b.setDeadline(time.Unix(1, 0))
}

// finish releases the memory after the answer, and limits how long the server reads what is
// left of the body.
func (b *body) finish() {
	b.memory.Close()
	if !b.complete.Load() {
		b.setDeadline(time.Now().Add(unreadTimeout))
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.finished = true
}

// setDeadline sets the read deadline. Writers without deadlines, as in tests, have no connection.
func (b *body) setDeadline(t time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.finished {
		_ = b.control.SetReadDeadline(t)
	}
}
