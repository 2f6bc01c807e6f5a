package program

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookheader"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/internal/hooks/timelimit"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// HTTP is a Handler that sends each request on to a program on this computer or its
// network.
type HTTP struct {
	target  target.URL
	timeout time.Duration
	client  *http.Client // its limit for connecting follows from that timeout
	bursts  bursts
	checks  checks
}

// NewHTTP returns a Handler that sends requests to a URL, as for target.ParseURL. Each request may
// take as long as timeout, unless its hook has another. Time in which the computer sleeps does not count.
func NewHTTP(url string, timeout time.Duration) (*HTTP, error) {
	to, err := target.ParseURL(url)
	if err != nil {
		return nil, err
	}
	return &HTTP{target: to, timeout: timeout, client: newClient(timeout, false)}, nil
}

func (h *HTTP) timeoutOf(hook pull.Hook) time.Duration { return cmp.Or(hook.Timeout, h.timeout) }

// String returns the target without its password.
func (h *HTTP) String() string { return h.target.String() }

// Deliver sends the request and returns the response: status, body, and the headers that are for a sender or name a
// redirect. It leaves out a body over 1 MiB. A status below 200 or above 599 becomes a 502. It follows a 307 or 308 within
// the same origin and, if the hook has paths, only to one that a sender could call too. It refuses a form with a parameter
// that the target's query sets. If the hook says how a program shows that it is ready, Deliver asks for that first.
//
// The requests of a burst share connections. If such a connection breaks, Deliver sends the request again, marked as a repeat.
// It calls d.MayHaveRun if a request has had a connection, and no whole response.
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

// late is the error of a program that has not answered within the timeout.
type late struct{ error }

// call makes a request, and reads the response, within the timeout of a hook. verb is for timelimit.Error.
func (h *HTTP) call(client *http.Client, req *http.Request, hook pull.Hook, verb string, read func(*http.Response) (webhook.Response, error)) (answer webhook.Response, err error) {
	ctx, timeout := req.Context(), h.timeoutOf(hook)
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
		return answer, late{timelimit.Error(verb, timeout, hook.Name)}
	}
	return answer, sendError(err)
}

// sendError marks a failure to connect as pull.ErrUnreachable. It strips the URL, since the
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
	to, err := h.target.For(d.Hook.Name, d.Path, d.Query())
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

// maxRedirects is how many redirects one try follows.
const maxRedirects = 5

// redirect returns where the request goes after a response from a URL, or nil. It goes on only if the response asks for
// the same request again, at the same origin, and within the paths of the hook if that has any.
func (h *HTTP) redirect(d pull.Delivery, from *url.URL, answer webhook.Response) *url.URL {
	locations := webhook.Request{Headers: answer.Headers}.Values("Location")
	if len(locations) != 1 || answer.Status != http.StatusTemporaryRedirect && answer.Status != http.StatusPermanentRedirect {
		return nil
	}
	to, err := from.Parse(locations[0])
	if err != nil || origin(to) != origin(from) || len(d.Hook.Paths) > 0 && !h.isInPaths(d.Hook, to) {
		return nil
	}
	to.User, to.Fragment = from.User, ""
	return to
}

func origin(u *url.URL) string { return u.Scheme + "://" + address(u) }

// address returns the host and the port of a URL.
func address(u *url.URL) string {
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	return net.JoinHostPort(strings.ToLower(u.Hostname()), port)
}

// isInPaths reports whether a sender could reach the path of a URL through a hook.
func (h *HTTP) isInPaths(hook pull.Hook, u *url.URL) bool {
	root, err := h.target.For(hook.Name, "", "")
	if err != nil {
		return false
	}
	below, found := strings.CutPrefix(u.EscapedPath(), strings.TrimRight(root.EscapedPath(), "/"))
	return found && hook.Reaches(below)
}

// checkReady returns an error if the program is not ready for a delivery. It asks with a GET, unless the
// program has answered one a moment ago.
func (h *HTTP) checkReady(ctx context.Context, d pull.Delivery) error {
	want := d.Hook.Ready
	if want == (pull.Ready{}) {
		return nil
	}
	to, err := h.target.For(d.Hook.Name, d.Path, "")
	if err != nil {
		return sendError(err)
	}
	asked, err := to.Parse(want.Path)
	if err != nil {
		return err
	}
	status, known := h.checks.recent(asked.String())
	if !known {
		if status, err = h.statusOf(ctx, d.Hook, asked.String()); err != nil {
			return err
		}
		h.checks.add(asked.String(), status)
	}
	if !d.Expires.IsZero() && time.Now().After(d.Expires) {
		return fmt.Errorf("%w: it has answered the GET of ready= too late", pull.ErrUnreachable)
	}
	if status == want.Status {
		return nil
	}
	err = fmt.Errorf("the program is not ready: it answers a GET with %d, and not %d", status, want.Status)
	if want.Path == "" && d.Path != "" {
		return err // other addresses of the hook may be ready
	}
	return fmt.Errorf("%w: %w", pull.ErrUnreachable, err)
}

func (h *HTTP) statusOf(ctx context.Context, hook pull.Hook, url string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, sendError(err)
	}
	answer, err := h.call(h.loneClient(h.timeoutOf(hook)), req, hook, "answer the GET of ready=", func(res *http.Response) (webhook.Response, error) {
		return webhook.Response{Status: res.StatusCode}, nil
	})
	return answer.Status, err
}

const (
	checkLifetime = 2 * time.Second
	maxChecks     = 100
)

// checks caches the statuses of recent readiness checks, by URL.
type checks struct {
	mu   sync.Mutex // guards last
	last map[string]check
}

type check struct {
	status int
	at     time.Time
}

func (c *checks) recent(url string) (status int, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, known := c.last[url]
	return last.status, known && time.Since(last.at) < checkLifetime
}

func (c *checks) add(url string, status int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil || len(c.last) == maxChecks {
		c.last = map[string]check{} // bound the cache: senders choose the paths
	}
	c.last[url] = check{status, time.Now()}
}

// maxAnswerBytes is the size limit of the body of a response.
const maxAnswerBytes = 1 << 20

// readAnswer reads the response of a program.
func readAnswer(res *http.Response) (webhook.Response, error) {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxAnswerBytes+1))
	if err != nil {
		return webhook.Response{}, fmt.Errorf("the answer broke off: %w", err)
	}
	if res.StatusCode < 200 || res.StatusCode > 599 {
		return webhook.Response{Status: http.StatusBadGateway}, nil
	}
	h := res.Header
	if len(body) > maxAnswerBytes {
		body = nil
		maps.DeleteFunc(h, func(name string, _ []string) bool { return strings.HasPrefix(name, "Content-") })
	}
	if plain, ok := decompress(strings.Join(h["Content-Encoding"], ","), body); ok {
		body = plain
		h.Del("Content-Encoding")
	}
	return webhook.Response{Status: res.StatusCode, Headers: answerHeaders(h), Body: body}, nil
}

// answerHeaders returns the response headers that may be forwarded to a sender. It keeps Location; pull filters again by
// the real status.
func answerHeaders(h http.Header) (headers [][2]string) {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		for _, value := range h[name] {
			headers = append(headers, [2]string{name, value})
		}
	}
	return hookheader.OfAnswer(http.StatusSeeOther, headers)
}

// decompress returns a body without its encoding, if the encoding is a usual one and the result is not too large. The log
// then shows readable text, and the sender can read it through a relay that passes no Content-Encoding.
func decompress(encoding string, body []byte) (plain []byte, ok bool) {
	var r io.Reader
	var err error
	switch strings.ToLower(encoding) {
	case "gzip", "x-gzip":
		r, err = gzip.NewReader(bytes.NewReader(body))
	case "deflate":
		r, err = zlib.NewReader(bytes.NewReader(body))
	default:
		return nil, false
	}
	if err == nil {
		plain, err = io.ReadAll(io.LimitReader(r, maxAnswerBytes+1))
	}
	return plain, err == nil && len(plain) <= maxAnswerBytes
}
