package program

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/timelimit"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/target"
)

const maxDial = 10 * time.Second

// HTTP is a Handler that sends each request on to a program on this computer or its
// network.
type HTTP struct {
	target  target.URL
	timeout time.Duration
	client  *http.Client // is for that timeout
	checks  checks
}

// NewHTTP returns a Handler that sends requests to a URL, as for target.ParseURL. Each request may
// take as long as timeout, unless its hook has another. Time in which the computer sleeps does not count.
func NewHTTP(url string, timeout time.Duration) (*HTTP, error) {
	to, err := target.ParseURL(url)
	if err != nil {
		return nil, err
	}
	return &HTTP{target: to, timeout: timeout, client: newClient(timeout)}, nil
}

// dialTimeout is shorter than the timeout of a request, so that a computer that is asleep counts as unreachable and not
// as a failed try.
func dialTimeout(timeout time.Duration) time.Duration { return min(timeout/2, maxDial) }

func newClient(timeout time.Duration) *http.Client {
	dialer := outgoing.Dialer{Timeout: dialTimeout(timeout), Neighbours: true, Proxy: http.ProxyURL(nil)}
	transport := dialer.ClientTransport() // which sends only the sender's own Accept-Encoding
	transport.DisableKeepAlives = true    // on an old connection, a program that stopped looks like one that failed
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// String returns the target without its password.
func (h *HTTP) String() string { return h.target.String() }

// Deliver sends the request and returns the answer: status, body, and the headers that are for a sender or
// name a redirect. It leaves out a body over 1 MiB. A status below 200 or above 599 becomes a 502. It follows a
// 307 or 308 to where a sender could get too. It refuses a form with a parameter that the target's query sets.
// If the hook says how a program shows that it is ready, Deliver asks for that first.
func (h *HTTP) Deliver(ctx context.Context, d pull.Delivery) (webhook.Response, error) {
	req, err := h.Request(ctx, d)
	if err != nil {
		return webhook.Response{}, err
	}
	if h.target.IsOverriddenBy(d.Request.Body, req.Header["Content-Type"]) {
		return webhook.Response{Status: http.StatusBadRequest, Body: []byte("the form has a parameter that is reserved here\n")}, nil
	}
	if err := h.checkReady(ctx, d); err != nil {
		return webhook.Response{}, err
	}
	for to, redirects := req.URL, 0; ; redirects++ {
		answer, err := h.send(ctx, d, to)
		to = h.redirect(d, to, answer)
		if err != nil || to == nil || redirects == maxRedirects {
			return answer, err
		}
	}
}

// send sends the request to one URL.
func (h *HTTP) send(ctx context.Context, d pull.Delivery, to *url.URL) (webhook.Response, error) {
	req, err := request(ctx, d, to)
	if err != nil {
		return webhook.Response{}, err
	}
	return h.call(req, d.Hook, "answer", readAnswer)
}

// call makes a request, and reads the answer, within the timeout of a hook. verb is for timelimit.Error.
func (h *HTTP) call(req *http.Request, hook pull.Hook, verb string, read func(*http.Response) (webhook.Response, error)) (answer webhook.Response, err error) {
	ctx, client, timeout := req.Context(), h.client, cmp.Or(hook.Timeout, h.timeout)
	if dialTimeout(timeout) != dialTimeout(h.timeout) {
		client = newClient(timeout)
	}
	if timeout > 0 {
		var stop func()
		ctx, stop = timelimit.Start(ctx, timeout)
		defer stop()
	}
	res, err := client.Do(req.WithContext(ctx))
	if err == nil {
		defer res.Body.Close()
		answer, err = read(res)
	}
	if err != nil && timelimit.IsOver(ctx) {
		return answer, timelimit.Error(verb, timeout, hook.Name)
	}
	return answer, sendError(err)
}

// sendError returns the cause of an error of the client. It leaves out the URL, since the
// query belongs to the sender and errors are logged.
func sendError(err error) error {
	if dial, ok := errors.AsType[*net.OpError](err); ok && slices.Contains([]string{"dial", "proxyconnect", "socks connect"}, dial.Op) {
		return fmt.Errorf("%w: %w", pull.ErrUnreachable, dial)
	}
	if outer, ok := errors.AsType[*url.Error](err); ok {
		return outer.Err
	}
	return err
}

// request returns the sender's request for another URL. The credentials in that URL replace the sender's.
func request(ctx context.Context, d pull.Delivery, to *url.URL) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, d.Request.Method, "", bytes.NewReader(d.Request.Body))
	if err != nil {
		return nil, err
	}
	req.URL = to
	if len(d.Request.Body) == 0 {
		req.Body = http.NoBody
	}
	setHeaders(req.Header, d, to.Scheme+"://"+to.Host+to.RequestURI())
	req.Header.Set("Connection", "close")
	if to.User != nil {
		password, _ := to.User.Password()
		req.SetBasicAuth(to.User.Username(), password)
	}
	return req, nil
}

// Request returns the request that Deliver sends, without its body.
func (h *HTTP) Request(ctx context.Context, d pull.Delivery) (*http.Request, error) {
	to, err := h.target.For(d.Hook.Name, d.Path, d.Request.Query())
	if err != nil {
		return nil, sendError(err)
	}
	r, err := request(ctx, d, to)
	if err != nil {
		return nil, err
	}
	r.Body = http.NoBody
	return r, nil
}
