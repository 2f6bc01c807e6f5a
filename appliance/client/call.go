package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/network/earlyanswer"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
)

// request is one call.
type request struct {
	method, path string
	url          string        // if set, it replaces the client's URL and path
	header       http.Header   // headers besides those that describe the body
	mediaType    string        // the body's media type
	body         io.Reader     // may be nil
	size         int64         // the body's length in bytes; -1 if unknown
	isList       bool          // the answer lists messages, and may be compressed
	isMail       bool          // the body has an envelope
	again        []byte        // the body once more, for a redirect that keeps it; may be nil
	maxAnswer    int64         // size limit of the answer, in bytes
	wait         time.Duration // how long the relay may wait for mail before it answers
}

// open sends r and returns the body of the answer, which the caller must close. If the
// status is not 200, it returns an *Error.
func (c *Client) open(ctx context.Context, r request) (*answer, error) {
	ctx, timer := idle.WithTimeout(ctx, c.IdleTimeout, r.wait)
	res, err := c.send(ctx, r, timer)
	if err != nil {
		timer.Stop()
		return nil, err
	}
	a := &answer{ctx: ctx, header: res.Header, body: res.Body, text: timedBody{res.Body, timer}, timer: timer, max: r.maxAnswer, left: r.maxAnswer}
	if r.isList && res.Header.Get("Content-Encoding") == unbase64.Name {
		a.text = unbase64.NewReader(a.text)
	}
	if res.StatusCode != http.StatusOK {
		defer a.Close()
		return nil, readError(res)
	}
	return a, nil
}

// send does not ask for a 100 Continue, because Archon's gateway answers that with a 502.
func (c *Client) send(ctx context.Context, r request, timer *idle.Timer) (*http.Response, error) {
	if r.isMail {
		var end func()
		r.body, end = reported(ctx, r.body, true, r.size)
		defer end()
		ctx = withSmallBuffer(ctx)
	}
	var body io.Reader
	if r.body != nil {
		body = timer.Upload(r.body)
	}
	uploading, done := earlyanswer.Prefer(ctx)
	defer done()
	req, err := http.NewRequestWithContext(uploading, r.method, cmp.Or(r.url, c.base+r.path), body)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, r.header)
	if r.isList {
		req.Header.Set("Accept-Encoding", unbase64.Name)
	}
	if c.selftest {
		req.Header.Set("Holdmail-Selftest", "1")
	}
	if r.body != nil {
		req.ContentLength = r.size
		req.Header.Set("Content-Type", r.mediaType)
	}
	if r.again != nil {
		req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(timer.Upload(bytes.NewReader(r.again))), nil }
	}
	res, err := c.HTTP.Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // the URL has the DID, which makes the error hard to read
	}
	if err != nil {
		return nil, outageOf(ctx, err)
	}
	timer.Reset()
	return res, nil
}

// maxRead is how many bytes of an answer are read at once. net/http fills the whole buffer from a large chunk before it
// returns, which would hide from the timer that the answer moves.
const maxRead = 32 << 10

// timedBody tells a timer how a body moves on the wire.
type timedBody struct {
	body  io.Reader
	timer *idle.Timer
}

// Read implements io.Reader.
func (b timedBody) Read(p []byte) (int, error) {
	b.timer.Resume()
	defer b.timer.Pause() // saving a message may take long
	n, err := b.body.Read(p[:min(len(p), maxRead)])
	b.timer.Progress(n)
	return n, err
}

// answer reads the body of an answer, up to max bytes.
type answer struct {
	header    http.Header
	ctx       context.Context // the call's context, which has the cause of an error
	body      io.Closer
	text      io.Reader // the decoded body
	timer     *idle.Timer
	max, left int64 // bytes
}

// Read implements io.Reader. More than max bytes are an error.
func (a *answer) Read(p []byte) (int, error) {
	p = p[:min(int64(len(p)), a.left+1)] // one byte more shows that the answer is too long
	n, err := a.text.Read(p)
	if int64(n) > a.left {
		n = int(a.left)
		a.left = 0
		return n, longAnswer(a.max)
	}
	a.left -= int64(n)
	if err != nil && err != io.EOF {
		err = outageOf(a.ctx, fmt.Errorf("the answer was cut off: %w", err))
	}
	return n, err
}

// Close closes the body. If all of it was read, the connection can be used again.
func (a *answer) Close() error {
	defer a.timer.Stop()
	return a.body.Close()
}

// outageOf returns err as an outage, unless the caller canceled ctx.
func outageOf(ctx context.Context, err error) error {
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, idle.ErrTimeout):
		return outage{cause}
	case cause != nil:
		return err
	default:
		return outage{err}
	}
}

// get requests path and decodes the answer into the value that into points to.
func (c *Client) get(ctx context.Context, path string, into any) error {
	return c.call(ctx, request{method: http.MethodGet, path: path}, into)
}

// post sends body as JSON to path and decodes the answer like get.
func (c *Client) post(ctx context.Context, path string, body, into any) error {
	r, err := jsonRequest(path, body)
	if err != nil {
		return err
	}
	return c.call(ctx, r, into)
}

func jsonRequest(path string, body any) (request, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return request{}, fmt.Errorf("writing the request: %w", err)
	}
	return request{method: http.MethodPost, path: path, mediaType: "application/json", body: bytes.NewReader(b), size: int64(len(b))}, nil
}

// call sends r and decodes the whole answer.
func (c *Client) call(ctx context.Context, r request, into any) error {
	r.maxAnswer = min(c.MaxAnswer, maxShortAnswer)
	a, err := c.open(ctx, r)
	if err != nil {
		return err
	}
	defer a.Close()
	b, err := io.ReadAll(a)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, into); err != nil {
		return fmt.Errorf("%w: %s", errNotRelay, terminal.Line(err.Error()))
	}
	return nil
}

// nearBuffer is the size of the send buffer towards a proxy or a relay on this machine, in bytes.
const nearBuffer = 128 << 10

type progressKey struct{}

// WithProgress returns a context in which calls report their transfers of mail: the upload of an envelope, and the answer
// to a fetch. A call runs begin, writes a copy of the bytes to the result as they move, and closes it at the end. A
// write of an upload may still follow that. size is in bytes, or -1 if it is unknown.
func WithProgress(ctx context.Context, begin func(upload bool, size int64) io.WriteCloser) context.Context {
	return context.WithValue(ctx, progressKey{}, begin)
}

// reported returns r with its bytes reported as WithProgress says. Call end when the transfer has ended.
func reported(ctx context.Context, r io.Reader, upload bool, size int64) (_ io.Reader, end func()) {
	begin, ok := ctx.Value(progressKey{}).(func(bool, int64) io.WriteCloser)
	if !ok {
		return r, func() {}
	}
	w := begin(upload, size)
	return io.TeeReader(r, w), func() { w.Close() }
}

// withSmallBuffer returns a context in which a connection to this machine gets a small send buffer. The system would
// otherwise take megabytes for Tor at once, and hide for minutes whether they move.
func withSmallBuffer(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		conn := got.Conn
		if secure, ok := conn.(*tls.Conn); ok {
			conn = secure.NetConn()
		}
		peer, _ := conn.RemoteAddr().(*net.TCPAddr)
		if buffered, ok := conn.(interface{ SetWriteBuffer(int) error }); ok && peer != nil && peer.IP.IsLoopback() {
			buffered.SetWriteBuffer(nearBuffer) // a failure leaves the large one
		}
	}})
}
