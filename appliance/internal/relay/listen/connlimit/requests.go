package connlimit

import (
	"io"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// LimitRequests returns a handler that refuses requests with more than maxHeaders headers, charges the
// others to their memory before next runs, and counts them towards their source.
//
// A source may have as many requests in progress as connections. Requests on a connection of their
// own source are limited by that already. The rule matters for HTTP/2, and for clients of a trusted
// proxy, which must not use up what all clients of the proxy share.
func LimitRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		end, ok := admit(w, r)
		if !ok {
			return
		}
		defer end()
		answer := &statusWriter{ResponseWriter: w}
		next.ServeHTTP(answer, r)
		if answer.status == http.StatusTooManyRequests {
			delayRefusal(r) // the server sends so short an answer only afterwards
		}
	})
}

// admit counts and charges r, or refuses it and reports false. It is a function of its own because a
// fetch that waits for mail keeps the stack of LimitRequests.
func admit(w http.ResponseWriter, r *http.Request) (end func(), ok bool) {
	if len(r.Trailer) > maxHeaders || headers(r.Header) > maxHeaders {
		refuse(w, r, http.StatusRequestHeaderFieldsTooLarge, "too many headers")
		return nil, false
	}
	info := request.Of(r)
	end = func() {}
	if info.Source.Known() {
		if end, ok = ConnOf(info.Conn).begin(r, info.Source.NetworkName()); !ok {
			refuse(w, r, http.StatusTooManyRequests, "too many requests at the same time")
			return nil, false
		}
	}
	if err := info.Memory.Reserve(memoryOf(r)); err != nil {
		end()
		refuse(w, r, http.StatusServiceUnavailable, err.Error())
		return nil, false
	}
	return end, true
}

// refusalDelay is how long a client waits for the answer 429 while more than half of the connections are
// open. Refusals cost the relay more than the client, so a flood of requests would take all of the
// processor.
const refusalDelay = 250 * time.Millisecond

// delayRefusal waits for refusalDelay if more than half of the connections are open.
func delayRefusal(r *http.Request) {
	if !ConnOf(request.Of(r).Conn).halfInUse() {
		return
	}
	times.Sleep(r.Context(), refusalDelay)
}

// halfInUse reports whether more than half of the connections are open. conn may be nil.
func (conn *Conn) halfInUse() bool {
	if conn == nil {
		return false
	}
	l := conn.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open) > l.max/2
}

// statusWriter remembers the status of an answer.
type statusWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader sends the status.
func (w *statusWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController find the wrapped writer.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// headers returns the number of headers. One name may have several.
func headers(all http.Header) (n int) {
	for _, values := range all {
		n += len(values)
	}
	return n
}

// memoryOf returns the memory that r takes before a handler reads its body.
func memoryOf(r *http.Request) int64 {
	bytes := 2*len(r.RequestURI) + footprint.Header*(headers(r.Header)+len(r.Trailer))
	for name, values := range r.Header {
		bytes += len(name)
		for _, v := range values {
			bytes += len(v)
		}
	}
	if r.ProtoMajor == 2 {
		bytes += footprint.Stream
		if r.Trailer != nil {
			bytes += footprint.Trailer
		}
	}
	return int64(bytes)
}

// refuse answers r without reading its body.
func refuse(w http.ResponseWriter, r *http.Request, status int, message string) {
	request.Of(r).CountRefusal(status, message, "")
	// The server keeps the request for as long as it takes to close the connection.
	if received := request.Of(r).Received; received != nil && r.ProtoMajor == 1 {
		received.Header, received.Trailer = nil, nil
	}
	w.Header().Set("Content-Type", "application/json")
	if status != http.StatusRequestHeaderFieldsTooLarge {
		w.Header().Set("Retry-After", "1")
	}
	if r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, `{"error":"`+message+`"}`) // fails if the client has gone
}

// begin counts r towards a source until end is called. It reports false if the source has too many
// requests in progress. conn may be nil.
func (conn *Conn) begin(r *http.Request, source string) (end func(), ok bool) {
	if conn == nil {
		return func() {}, true
	}
	if r.ProtoMajor == 2 {
		return conn.limiter.beginStream(source)
	}
	conn.limiter.mu.Lock()
	peer := conn.source
	conn.limiter.mu.Unlock()
	return func() { conn.CountTo(peer) }, conn.CountTo(source)
}

// beginStream counts an HTTP/2 request like a connection of the source.
func (l *Limiter) beginStream(source string) (end func(), ok bool) {
	limit := l.SourceShare(source)
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.used.Allows(1, limit) {
		return nil, false
	}
	l.used.Add(1, limit)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.used.Add(-1, limit)
	}, true
}
