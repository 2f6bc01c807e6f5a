package safehttp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/earlyanswer"
	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

const (
	maxAnswer     = 128 << 10 // bytes: enough for the message ids of 3000 recipients
	maxRetryAfter = 24 * time.Hour
	reasonTimeout = 5 * time.Second // for the body of a refusal, which usually comes with its status
)

// post sends m over conn. The caller must not use conn for anything else.
func post(ctx context.Context, conn net.Conn, to Endpoint, m Message) posting.Answer {
	uploading, done := earlyanswer.Prefer(ctx)
	defer done()
	req, err := newRequest(uploading, to, m)
	if err != nil {
		return posting.Answer{Err: notEndpoint("it is not a URL")}
	}
	transport := transportOver(conn)
	defer transport.CloseIdleConnections()
	res, err := transport.RoundTrip(req) // does not follow redirects
	if err != nil {
		return posting.Answer{Err: answerFailure(err)}
	}
	defer res.Body.Close()
	a := posting.Answer{Status: res.StatusCode, MediaType: res.Header.Get("Content-Type"), Err: checkStatus(res)}
	switch {
	case a.Err == nil:
		if a.Body, err = readAnswer(ctx, res); err != nil {
			return posting.Answer{Err: err}
		}
	case res.StatusCode >= http.StatusBadRequest:
		a.Body = readReason(ctx, conn, res)
		if f, ok := errors.AsType[*Failure](a.Err); ok {
			f.Limit = a.Limit(res.Header)
			f.ByRelay = verdict.IsByRelay(a.Status, a.Body)
		}
	}
	return a
}

// readReason returns the body of a refusal, which may be a relay's word. It returns nil after an error, because the status
// stands without the body.
func readReason(ctx context.Context, conn net.Conn, res *http.Response) []byte {
	defer time.AfterFunc(reasonTimeout, func() { conn.Close() }).Stop()
	body, _ := readAnswer(ctx, res)
	return body
}

// readAnswer returns the whole body of an answer, or a *Failure.
func readAnswer(ctx context.Context, res *http.Response) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxAnswer+1))
	if err == nil {
		err = ctx.Err() // the server may have ended its answer because the request was canceled
	}
	switch {
	case err != nil:
		return nil, answerFailure(err)
	case len(body) > maxAnswer:
		return nil, failed(Relay, fmt.Sprintf("the endpoint's answer is longer than %d bytes", maxAnswer), nil)
	}
	return body, nil
}

func newRequest(ctx context.Context, to Endpoint, m Message) (*http.Request, error) {
	method, header := http.MethodPost, http.Header{"Content-Type": {m.MediaType}, "Accept": {"application/json"}}
	if m.Get {
		method, header = http.MethodGet, http.Header{"Accept": {m.MediaType}}
	}
	req, err := http.NewRequestWithContext(ctx, method, to.String(), bytes.NewReader(m.Body))
	if err != nil {
		return nil, err
	}
	req.Header = header
	req.Header.Set("User-Agent", "holdmail")
	if m.Stream != nil {
		req.Body, req.GetBody, req.ContentLength = io.NopCloser(m.Stream()), nil, m.StreamBytes
	}
	if m.Header != nil {
		maps.Copy(req.Header, m.Header())
	}
	return req, nil
}

// transportOver returns a transport that uses conn for one request. The request does
// not have "Connection: close": with it, many servers, also Go's, reset the connection
// when they reject the body, and the client never reads their answer.
func transportOver(conn net.Conn) *http.Transport {
	used := false
	dial := func(context.Context, string, string) (net.Conn, error) {
		if used {
			return nil, errors.New("a second connection")
		}
		used = true
		return conn, nil
	}
	t := outgoing.Over(dial)
	t.DialTLSContext = t.DialContext // conn already uses TLS
	t.MaxIdleConnsPerHost = -1       // do not read on after the answer
	t.MaxResponseHeaderBytes = maxHeader
	return t
}

// checkStatus returns a *Failure for any status other than 2xx.
func checkStatus(res *http.Response) error {
	f := &Failure{Party: Relay, Status: res.StatusCode}
	switch res.StatusCode / 100 {
	case 2:
		return nil
	case 3:
		f.Message = fmt.Sprintf("the endpoint redirects (%d), and redirects are not followed", res.StatusCode)
	default:
		f.Message = fmt.Sprintf("the endpoint answered %d", res.StatusCode)
	}
	f.RetryAfter = min(retryafter.Of(res.Header), maxRetryAfter)
	return f
}

// answerFailure explains why the answer is missing or incomplete.
func answerFailure(err error) *Failure {
	switch {
	case timedOut(err):
		return failed(Relay, "the endpoint did not answer in time", err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), neterr.IsReset(err), errors.Is(err, syscall.EPIPE):
		return failed(Relay, "the endpoint hung up before its answer was whole", err)
	}
	return failed(Relay, "the endpoint's answer is not HTTP", err)
}
