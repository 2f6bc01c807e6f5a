package program

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

const (
	maxDialTimeout = 10 * time.Second
	// burstTime is how long requests share connections after a response. It is short, because a kept connection blocks a
	// server that handles one at a time.
	burstTime = 250 * time.Millisecond
	// unsharedTime is how long each request gets a new connection after a shared one has broken. Some servers close every
	// connection without saying so.
	unsharedTime = time.Hour
	maxIdle      = 16 // connections of a burst
)

// dialerFor returns the dialer for requests with a timeout. Its own timeout is shorter, so that a computer that is asleep
// counts as unreachable and not as a failed try.
func dialerFor(timeout time.Duration) outgoing.Dialer {
	return outgoing.Dialer{Timeout: min(timeout/2, maxDialTimeout), Neighbours: true, Proxy: http.ProxyURL(nil)}
}

func newClient(timeout time.Duration, keepsConnections bool) *http.Client {
	transport := dialerFor(timeout).ClientTransport() // it sends only the sender's own Accept-Encoding
	transport.DisableKeepAlives = !keepsConnections
	transport.IdleConnTimeout, transport.MaxIdleConnsPerHost = burstTime, maxIdle
	if keepsConnections {
		transport.WriteBufferSize = 32 << 10 // a usual request then takes one write
	}
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// loneClient returns a client that makes a new connection for each request.
func (h *HTTP) loneClient(timeout time.Duration) *http.Client {
	if timeout == h.timeout {
		return h.client
	}
	return newClient(timeout, false)
}

// bursts has the clients whose connections the requests of a burst share.
type bursts struct {
	mu      sync.Mutex                     // guards the rest
	clients map[time.Duration]*http.Client // by the timeout of their requests
	broke   time.Time                      // when a shared connection last broke
}

// client returns the client of the present burst, or nil.
func (b *bursts) client(timeout time.Duration) *http.Client {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.broke.IsZero() && time.Since(b.broke) < unsharedTime {
		return nil
	}
	return b.clients[timeout]
}

// begin begins a burst after a response, unless one is under way, or only the end of the connection has ended the response.
func (b *bursts) begin(timeout time.Duration, res *http.Response) {
	b.mu.Lock()
	defer b.mu.Unlock()
	hasOwnEnd := res.ContentLength >= 0 || len(res.TransferEncoding) > 0 || res.ProtoMajor > 1
	if b.clients[timeout] != nil || !hasOwnEnd {
		return
	}
	if b.clients == nil {
		b.clients = map[time.Duration]*http.Client{}
	}
	client := newClient(timeout, true)
	b.clients[timeout] = client
	time.AfterFunc(burstTime, func() {
		b.mu.Lock()
		delete(b.clients, timeout)
		b.mu.Unlock()
		client.CloseIdleConnections() // the others close when their requests end
	})
}

func (b *bursts) noteBroken() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.broke = time.Now()
}

// send sends the request to one URL, on a connection of the burst if there is one.
func (h *HTTP) send(ctx context.Context, d pull.Delivery, to *url.URL) (webhook.Response, error) {
	req, err := request(ctx, d, to)
	if err != nil {
		return webhook.Response{}, err
	}
	timeout := h.timeoutOf(d.Hook)
	var reused atomic.Bool // the request is on a reused connection, and has no response yet
	var conn atomic.Pointer[net.Conn]
	trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { conn.Store(&c.Conn) }}
	client := h.bursts.client(timeout)
	// net/http may silently resend a request without a body. A repeat may be what stops the program, so its try must count.
	if client == nil || len(d.Request.Body) == 0 || d.Repeat || mayPassForRequest(d.Request.Body) {
		client = h.loneClient(timeout)
	} else {
		trace.GotConn = func(c httptrace.GotConnInfo) { reused.Store(c.Reused); conn.Store(&c.Conn) }
		trace.GotFirstResponseByte = func() { acknowledgeNow(*conn.Load()) }
		req.Header.Del("Connection")
		req.GetBody = nil // with it, net/http would silently resend a GET, or a request with an Idempotency-Key
	}
	req = req.WithContext(httptrace.WithClientTrace(ctx, trace))
	answer, err := h.call(client, req, d.Hook, "answer", func(res *http.Response) (webhook.Response, error) {
		if reused.Load() && isMisread(res) {
			return webhook.Response{}, errMisread
		}
		reused.Store(false)
		h.bursts.begin(timeout, res)
		return readAnswer(res)
	})
	if err != nil && conn.Load() != nil && d.MayHaveRun != nil {
		d.MayHaveRun()
	}
	if err == nil || !reused.Load() || ctx.Err() != nil {
		return answer, err
	}
	return h.findCause(ctx, d, to, err)
}

// mayPassForRequest reports whether a body may have a request line, which names its version, or else is a GET of HTTP/0.9. On
// a connection that stays open, a server whose program leaves the body unread would run that request, outside the hook's paths.
func mayPassForRequest(body []byte) bool {
	return bytes.Contains(body, []byte("HTTP/")) || bytes.Contains(body, []byte("GET"))
}

var errMisread = errors.New("the program could not read the request")

// isMisread reports whether a server may have failed to parse a request. Some take a body that their program has not read
// for the start of the next request on that connection.
func isMisread(res *http.Response) bool {
	switch res.StatusCode {
	case http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusRequestURITooLong,
		http.StatusRequestHeaderFieldsTooLarge, http.StatusNotImplemented, http.StatusHTTPVersionNotSupported:
		return res.Close
	}
	return false
}

// findCause follows up a request that got no response on a reused connection, or was misread there. The program may have closed
// that connection, stopped, or failed at the request, and only a new connection tells which. Unless the time is over, the request
// goes there as a repeat.
func (h *HTTP) findCause(ctx context.Context, d pull.Delivery, to *url.URL, err error) (webhook.Response, error) {
	if _, isLate := errors.AsType[late](err); isLate {
		conn, errDial := dialerFor(h.timeoutOf(d.Hook)).DialContext(ctx, "tcp", address(to))
		if errDial != nil {
			return webhook.Response{}, sendError(errDial)
		}
		conn.Close()
		return webhook.Response{}, err
	}
	h.bursts.noteBroken()
	d.Repeat = true
	return h.send(ctx, d, to)
}
