package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	maxDuration = 5 * time.Minute // of a call
	dialTimeout = 10 * time.Second
)

// newTransport ignores the proxies of the environment, and leaves answers compressed.
func newTransport(way outgoing.Rule) *http.Transport {
	t := outgoing.Dialer{Rule: way, Login: url.UserPassword("holdmail", "node"), Timeout: dialTimeout}.Transport()
	t.TLSHandshakeTimeout = way.Extend(dialTimeout)
	t.MaxResponseHeaderBytes = 16 << 10
	t.MaxIdleConnsPerHost = 16
	// The reference's servers close a connection that is idle for five seconds. A POST that
	// arrives at that moment would fail.
	t.IdleConnTimeout = 4 * time.Second
	return t
}

// exchange sends r to the node, and the answer to w, both as they arrive.
func (a *API) exchange(w http.ResponseWriter, r *http.Request, to *url.URL, wait *patience) (err error) {
	ctx, cancel := context.WithTimeout(r.Context(), maxDuration)
	defer cancel()
	ctx, timer := idle.WithTimeout(ctx, a.IdleTimeout, a.Way.Extend(0))
	defer timer.Stop()

	in := r.WithContext(ctx)
	upload, err := a.openUpload(r)
	if err != nil {
		return err
	}
	if upload == nil {
		in.Body, in.ContentLength, in.TransferEncoding = http.NoBody, 0, nil
	} else {
		in.Body = body{timer.Reader(upload), upload}
	}

	var failure error // nil if the client got the whole answer
	status := 0       // of the node
	defer func() {
		switch p := recover(); {
		case p != nil && p != http.ErrAbortHandler:
			panic(p)
		case p != nil && failure == nil: // the answer has begun, and writing the rest failed
			failure = http.ErrAbortHandler
		}
		a.health.called(failure == nil && status/100 == 2)
		if failure != nil {
			err = a.explain(ctx, upload, failure)
		}
	}()
	proxy := &httputil.ReverseProxy{
		Transport: a.transport,
		Rewrite:   func(p *httputil.ProxyRequest) { a.rewrite(p.Out, to) },
		ModifyResponse: func(answer *http.Response) error {
			status = answer.StatusCode
			answer.Body = body{&limitedReader{timer.Reader(answer.Body), maxAnswer, &failure}, answer.Body}
			return cmp.Or(wait.checkLimit(answer), checkAnswer(answer, r.PathValue("did")))
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) { failure = err },
		ErrorLog:     log.New(io.Discard, "", 0), // failure has the error
	}
	proxy.ServeHTTP(&response{ResponseWriter: w, fromNode: http.Header{}}, in)
	return nil
}

// body reads from a Reader and closes another value.
type body struct {
	io.Reader
	io.Closer
}

// openUpload returns the body of a POST. It returns nil for other requests: their bodies are
// not charged, so they are not passed on.
func (a *API) openUpload(r *http.Request) (*api.Upload, error) {
	if r.Method != http.MethodPost {
		return nil, nil
	}
	return api.OpenUpload(r, a.UploadLimit)
}

// rewrite turns out, a copy of a client's request, into the one that the node gets. Headers that
// are not named here stay behind: admin keys, cookies, and all that browsers and proxies tell
// about the client.
func (a *API) rewrite(out *http.Request, to *url.URL) {
	query := out.URL.RawQuery
	out.URL, out.Host, out.Trailer = to, "", nil
	out.URL.RawQuery = query
	header := http.Header{"User-Agent": {"holdmail"}, "Via": {"1.1 " + a.name}}
	for _, name := range []string{"Accept", "Accept-Encoding", "Content-Encoding", "Content-Type"} {
		if values := out.Header.Values(name); len(values) > 0 {
			header[name] = values
		}
	}
	out.Header = header
}

// explain returns the response to a failed exchange. It tells the client which side failed, and
// only the log why.
func (a *API) explain(ctx context.Context, upload *api.Upload, failure error) error {
	if e, ok := errors.AsType[*api.Error](failure); ok {
		return e
	}
	if upload != nil && upload.Err() != nil {
		return upload.Err()
	}
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, idle.ErrTimeout), errors.Is(cause, context.DeadlineExceeded):
		return &api.Error{Status: http.StatusGatewayTimeout, Message: "the node did not answer in time", Cause: cause}
	case cause != nil:
		return cause // errBusy, or the client has disconnected
	}
	e := &api.Error{Status: http.StatusBadGateway, Message: "the node cannot be reached", Cause: loggable(failure)}
	if a.Way.OnlyTor {
		e.Message += " through Tor" + safehttp.CallDirectly
		e.Hiding = status.HidingUsesTor
	}
	return e
}

// loggable returns err if it is about the connection or the certificate. Other errors may quote
// the node's answer with a DID in it.
func loggable(err error) error {
	_, connection := errors.AsType[net.Error](err)
	_, certificate := errors.AsType[*tls.CertificateVerificationError](err)
	if connection || certificate {
		return err
	}
	return errors.New("it sent no valid HTTP or TLS response")
}
