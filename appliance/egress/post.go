package egress

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strconv"
	"syscall"
	"time"
)

const (
	maxAnswer     = 128 << 10 // bytes: enough for the message ids of 3000 recipients
	maxRetryAfter = 24 * time.Hour
)

// post sends m over conn and returns the status and the body of the answer, if the status is
// 2xx. The caller must not use conn for anything else.
func post(ctx context.Context, conn net.Conn, to Endpoint, m Message) (status int, answer []byte, err error) {
	req, err := newRequest(ctx, to, m)
	if err != nil {
		return 0, nil, notEndpoint("it is not a URL")
	}
	transport := transportOver(conn)
	defer transport.CloseIdleConnections()
	res, err := transport.RoundTrip(req) // does not follow redirects
	if err != nil {
		return 0, nil, answerFailure(err)
	}
	defer res.Body.Close()
	if err := checkStatus(res); err != nil {
		return 0, nil, err
	}
	answer, err = io.ReadAll(io.LimitReader(res.Body, maxAnswer+1))
	if err == nil {
		err = ctx.Err() // the server may have ended its answer because the request was canceled
	}
	switch {
	case err != nil:
		return 0, nil, answerFailure(err)
	case len(answer) > maxAnswer:
		return 0, nil, failed(Relay, fmt.Sprintf("the endpoint's answer is longer than %d bytes", maxAnswer), nil)
	}
	return res.StatusCode, answer, nil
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
	return &http.Transport{
		Proxy:                  nil, // ignore the environment
		DialContext:            dial,
		DialTLSContext:         dial, // conn already uses TLS
		DisableCompression:     true, // a small answer must not expand in memory
		MaxIdleConnsPerHost:    -1,   // do not read on after the answer
		MaxResponseHeaderBytes: maxHeader,
	}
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
	if seconds, err := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 31); err == nil {
		f.RetryAfter = min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	return f
}

// answerFailure explains why the answer is missing or incomplete.
func answerFailure(err error) *Failure {
	switch {
	case timedOut(err):
		return failed(Relay, "the endpoint did not answer in time", err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return failed(Relay, "the endpoint hung up before its answer was whole", err)
	}
	return failed(Relay, "the endpoint's answer is not HTTP", err)
}
