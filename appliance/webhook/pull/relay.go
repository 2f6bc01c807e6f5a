package pull

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/fetch"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

var (
	// ErrOtherKey means that the relay seals for the key of another computer.
	ErrOtherKey = errors.New("the relay belongs to another computer")
	// ErrToken means that the relay refuses this computer's token.
	ErrToken = errors.New("the relay refuses this computer's token: it has the setup code of another key")
	// ErrNoWebhooks means that the server does not know the calls for webhooks.
	ErrNoWebhooks = errors.New("the relay does not accept webhooks: it has no setup code, or the URL does not point to a relay")
	// errConch means that the relay has another protocol, and takes no setup code of holdmail.
	errConch = errors.New("this is Conch's own relay, which pull cannot use: run a holdmail relay, which can serve Conch too, and give its URL to holdmail pair --relay")
)

// Relay makes a home computer's calls to its relay.
type Relay struct {
	base, token string
	http        *http.Client
	connections *connections
	idleTimeout time.Duration // it is added to the wait that a call asks for
	maxBatch    atomic.Int64  // how many deliveries a poll may ask for, as the last status has said; 0 if it has not
	clock       atomic.Int64  // the Date of the last response, in Unix seconds; 0 if it had none
}

// NewRelay returns the relay at a URL. The token must be safe on its way there, so the
// URL must be https, http on this machine, or http to an onion service. socks is the
// host:port of a SOCKS proxy for all calls, or "". An onion service needs one.
func NewRelay(address, token, socks string) (*Relay, error) {
	return NewRelayWith(address, token, outgoing.Rule{TorProxy: socks, Always: socks != ""})
}

// NewRelayWith is like NewRelay for calls that follow a rule.
func NewRelayWith(address, token string, rule outgoing.Rule) (*Relay, error) {
	u, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || u.Host == "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return nil, errors.New("want a URL such as https://relay.example")
	}
	isOnion := onion.Is(u.Hostname())
	switch {
	case isOnion && rule.TorProxy == "" && !rule.FindTor:
		return nil, errors.New("an onion service needs a SOCKS proxy, such as Tor's at 127.0.0.1:9050")
	case u.Scheme == "https", u.Scheme == "http" && (isOnion || isLoopback(u.Hostname())):
	default:
		return nil, errors.New("want https, since others could read the token in transit; http works for this machine and for onion services")
	}
	if rule.TorProxy != "" {
		if _, _, err := net.SplitHostPort(rule.TorProxy); err != nil {
			return nil, errors.New("want a host and a port for the SOCKS proxy, such as 127.0.0.1:9050")
		}
	}
	rule.Always = rule.Always || isOnion
	c := &connections{rule: rule, maxAge: maxConnectionAge}
	var transport http.RoundTripper = c
	if u.Scheme == "http" && !isOnion {
		transport = newLocalPort(c)
	}
	return &Relay{
		base: u.String(), token: token, idleTimeout: 30 * time.Second,
		http: &http.Client{Transport: transport, CheckRedirect: noRedirects}, connections: c,
	}, nil
}

// noRedirects keeps a token from going to another server, and keys from coming from one.
func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// RelayStatus describes the queue of a relay.
type RelayStatus struct {
	KeyID    string `json:"keyId"`
	Depth    int64  `json:"depth"`
	Bytes    int64  `json:"bytes"`
	Oldest   *int64 `json:"oldest"`   // Unix milliseconds
	Max      int64  `json:"max"`      // deliveries; 0 if unknown
	MaxBytes int64  `json:"maxBytes"` // 0 if unknown
	TTLMs    int64  `json:"ttlMs"`    // how long the relay keeps a delivery; 0 if unknown
	// PublicURL is the start of the URLs that senders call, as the relay says. It is "" if the relay has none, or is older.
	PublicURL string `json:"publicUrl"`
}

// Status returns the status of the relay's queue.
func (r *Relay) Status(ctx context.Context) (s RelayStatus, err error) {
	s, _, err = r.Losses(ctx, nil)
	return s, err
}

// CheckKey returns ErrOtherKey if the relay seals for another key than k.
func (s RelayStatus) CheckKey(k seal.Key) error {
	if own := k.Setup().KeyID(); s.KeyID != own {
		return fmt.Errorf("%w: it seals for key %.16q, and this is %s; give it the code of holdmail pair --show", ErrOtherKey, s.KeyID, own)
	}
	return nil
}

// isConch reports whether the server calls itself Conch's relay.
func (r *Relay) isConch(ctx context.Context) (is bool) {
	_ = r.call(ctx, call{method: http.MethodGet, path: "/", read: func(body io.Reader) error {
		start, err := io.ReadAll(io.LimitReader(body, 64))
		is = strings.TrimSpace(string(start)) == "Conch relay"
		return err
	}})
	return is
}

// Leave ends all hooks of this key at the relay, and has it delete the deliveries that wait for the key.
func (r *Relay) Leave(ctx context.Context, k seal.Key) error {
	if _, err := r.connect(ctx, k, nil); err != nil {
		return err
	}
	for {
		b, err := r.next(ctx, 0, fetch.UsualBatch, "", time.Now())
		if err != nil || len(b.Deliveries) == 0 {
			return err
		}
		var ids []string
		for _, d := range b.Deliveries {
			ids = append(ids, d.ID)
		}
		if err := r.acknowledge(ctx, ids, nil); err != nil {
			return err
		}
	}
}

// next leases up to max deliveries, and waits for the first. registered is the digest of the hooks that the relay
// should have, or "". now tells the relay the time, in case its clock is far behind.
func (r *Relay) next(ctx context.Context, wait time.Duration, max int, registered string, now time.Time) (b fetch.Batch, err error) {
	query := url.Values{"wait": {strconv.Itoa(int(wait.Seconds()))}, "max": {strconv.Itoa(max)}}
	query.Set("now", strconv.FormatInt(now.UnixMilli(), 10))
	if registered != "" {
		query.Set("registered", registered)
	}
	ctx, cancel := withoutRepeats(ctx)
	defer cancel(nil)
	err = r.call(ctx, call{
		method: http.MethodGet, path: "/relay/v1/next?" + query.Encode(), wait: wait, slow: true,
		read: func(body io.Reader) (err error) { b, err = fetch.ReadBatch(body, max); return err },
	})
	if context.Cause(ctx) == errBroken { // net/http's automatic retry may have succeeded before the cancellation
		return fetch.Batch{}, errBroken
	}
	return b, err
}

// connect checks that the relay seals for a key, and registers the hooks. It also returns the losses at the relay.
func (r *Relay) connect(ctx context.Context, k seal.Key, hooks []Hook) (Losses, error) {
	s, losses, err := r.Losses(ctx, hooks)
	if err != nil {
		return Losses{}, err
	}
	if err := s.CheckKey(k); err != nil {
		return Losses{}, err
	}
	return losses, r.register(ctx, hooks)
}

// register tells the relay for which hooks to accept deliveries.
func (r *Relay) register(ctx context.Context, hooks []Hook) error {
	body := struct {
		Hooks     []string           `json:"hooks"`
		Deadlines map[string]float64 `json:"deadlines,omitempty"`
	}{Hooks: []string{}, Deadlines: map[string]float64{}}
	for _, h := range hooks {
		body.Hooks = append(body.Hooks, h.hash())
		if deadline := h.deadline(); deadline > 0 {
			body.Deadlines[h.hash()] = deadline.Seconds()
		}
	}
	err := r.call(ctx, call{method: http.MethodPut, path: "/relay/v1/hooks", body: body})
	for _, h := range hooks {
		if err != nil && strings.Contains(err.Error(), h.hash()) {
			return fmt.Errorf("the hook %s belongs to another home computer of the relay: remove it from the file of hooks here or there", h.Name)
		}
	}
	return err
}

// acknowledge has the relay remove deliveries. answers are for senders that still wait.
func (r *Relay) acknowledge(ctx context.Context, ids []string, answers map[string]webhook.Response) error {
	body := struct {
		IDs     []string                    `json:"ids,omitempty"`
		Answers map[string]webhook.Response `json:"answers,omitempty"`
	}{ids, answers}
	return r.call(ctx, call{method: http.MethodPost, path: "/relay/v1/ack", body: body})
}

// source is a Relay as a fetch.Source.
type source struct{ *Relay }

func (s source) Next(ctx context.Context, wait time.Duration, max int, registered string, now time.Time) (fetch.Batch, error) {
	return s.next(ctx, wait, max, registered, now)
}

func (s source) Acknowledge(ctx context.Context, ids []string, answers map[string]webhook.Response) error {
	return s.acknowledge(ctx, ids, answers)
}

func (s source) Renew() bool     { return s.connections.renew() }
func (s source) MaxBatch() int64 { return s.maxBatch.Load() }
func (s source) Time() time.Time { return s.time() }

const (
	maxShortAnswerBytes = 64 << 10 // limits all responses without deliveries
)

// call is one call to a relay.
type call struct {
	method, path string
	body         any           // sent as JSON, unless it is nil
	wait         time.Duration // how long the relay may hold the response back
	slow         bool          // the response may take minutes, so the timeout applies to progress, not to the whole call
	read         func(io.Reader) error
}

// decode returns a function that reads a short JSON response into value.
func decode(value any) func(io.Reader) error {
	return func(body io.Reader) error {
		b, err := io.ReadAll(io.LimitReader(body, maxShortAnswerBytes))
		if err != nil {
			return err
		}
		return json.Unmarshal(b, value)
	}
}

// call makes the call c. Its errors are short and never contain the token, whatever the
// relay answers.
func (r *Relay) call(ctx context.Context, c call) error {
	ctx, timer := idle.WithTimeout(ctx, r.idleTimeout, c.wait)
	defer timer.Stop()
	if r.connections.rule.Always { // a connection through Tor has a longer limit of its own
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			GetConn: func(string) { timer.Pause() },
			GotConn: func(httptrace.GotConnInfo) { timer.Resume() },
		})
	}
	err := r.send(ctx, c, timer)
	if err != nil && context.Cause(ctx) == idle.ErrTimeout {
		return fmt.Errorf("the relay does not answer: %w", idle.ErrTimeout)
	}
	return r.cleanError(err)
}

func (r *Relay) send(ctx context.Context, c call, timer *idle.Timer) error {
	req, err := r.request(ctx, c)
	if err != nil {
		return err
	}
	res, err := r.http.Do(req)
	if err != nil {
		return fmt.Errorf("the relay cannot be reached: %w", err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK && res.StatusCode != http.StatusNoContent {
		return statusError(res)
	}
	r.setClock(res)
	body := io.Reader(res.Body)
	if c.slow {
		timer.Reset() // the long poll's wait is over
		body = timer.Reader(body)
	}
	if c.read != nil {
		if err := c.read(body); err != nil {
			return fmt.Errorf("the answer does not come from a relay, or was cut off: %w", err)
		}
	}
	// The connection is used again only if the response was read to its end.
	_, err = io.CopyN(io.Discard, res.Body, maxShortAnswerBytes)
	if err == io.EOF {
		return nil
	}
	return err
}

func (r *Relay) request(ctx context.Context, c call) (*http.Request, error) {
	var content io.Reader
	if c.body != nil {
		var b bytes.Buffer
		enc := json.NewEncoder(&b)
		enc.SetEscapeHTML(false) // it would make a response of HTML up to six times as long
		if err := enc.Encode(c.body); err != nil {
			return nil, err
		}
		content = &b
	}
	req, err := http.NewRequestWithContext(ctx, c.method, r.base+c.path, content)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+r.token)
	if c.body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	return req, nil
}

// statusError returns the error for a response that is not a success.
func statusError(res *http.Response) error {
	switch res.StatusCode {
	case http.StatusUnauthorized:
		// A relay asks for a bearer token, and sends no web page.
		scheme, isPage := strings.ToLower(res.Header.Get("WWW-Authenticate")), strings.HasPrefix(res.Header.Get("Content-Type"), "text/html")
		if !isPage && (scheme == "" || strings.HasPrefix(scheme, "bearer")) {
			return ErrToken
		}
		return refused{errors.New("a server in front of the relay asks for a password (401)"), res, nil}
	case http.StatusNotFound:
		return ErrNoWebhooks
	}
	text, _ := io.ReadAll(io.LimitReader(res.Body, maxShortAnswerBytes))
	err := fmt.Errorf("the relay answered %d: %+.300q", res.StatusCode, strings.TrimSpace(string(text)))
	if res.StatusCode == http.StatusServiceUnavailable {
		return fetch.Unavailable{Err: err}
	}
	return refused{err, res, text}
}

// refused is the error for a response that may come from a proxy.
type refused struct {
	error
	response *http.Response
	body     []byte
}

// Answer returns the response and the start of its body, from which doctor tells the cause.
func (r refused) Answer() (*http.Response, []byte) { return r.response, r.body }

// cleaned is an error with a text that is safe to print.
type cleaned struct {
	text  string
	cause error
}

// Error returns the safe text.
func (c cleaned) Error() string { return c.text }

// Unwrap returns the original error.
func (c cleaned) Unwrap() error { return c.cause }

// cleanError makes err short and safe to print, and removes the token from it: some servers
// answer with a copy of the request.
func (r *Relay) cleanError(err error) error {
	if err == nil {
		return nil
	}
	text := terminal.Line(strings.ReplaceAll(err.Error(), r.token, "(the token)"))
	if text == err.Error() {
		return err
	}
	return cleaned{text, err}
}

// setClock keeps the date of a response (RFC 9110 §6.6.1).
func (r *Relay) setClock(res *http.Response) {
	var now int64
	if at, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		now = at.Unix()
	}
	r.clock.Store(now)
}

// time returns the date of the relay's last response. It is in 1970 if the response was undated.
func (r *Relay) time() time.Time { return time.Unix(r.clock.Load(), 0) }

// maxConnectionAge is how long pull uses a connection to the relay.
const maxConnectionAge = 5 * time.Minute

// connections is a transport that can replace its connections. Polling keeps a connection busy, so pull would otherwise
// stay at a moved relay's old address for as long as a server responds there.
type connections struct {
	rule   outgoing.Rule
	maxAge time.Duration
	tls    *tls.Config           // nil for the default
	adjust func(*http.Transport) // only tests set this

	mu      sync.Mutex // guards the rest
	current *http.Transport
	opened  time.Time // it lacks the monotonic clock, which stands still while the computer sleeps
}

// RoundTrip implements http.RoundTripper.
func (c *connections) RoundTrip(r *http.Request) (*http.Response, error) {
	c.mu.Lock()
	if c.current == nil {
		c.open()
	}
	current := c.current
	c.mu.Unlock()
	return current.RoundTrip(r)
}

// renew replaces the transport once it is maxAge old, and reports whether it did. New calls may then reach another
// machine. A running call, such as a long poll, keeps its connection until it ends.
func (c *connections) renew() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || time.Now().Round(0).Sub(c.opened).Abs() < c.maxAge {
		return false
	}
	c.current.CloseIdleConnections() // the others close when their calls have ended, or soon after
	c.open()
	return true
}

// open creates a new transport. The caller holds c.mu.
func (c *connections) open() {
	c.current, c.opened = newTransport(c.rule), time.Now().Round(0)
	if c.tls != nil {
		c.current.TLSClientConfig = c.tls.Clone()
	}
	if c.adjust != nil {
		c.adjust(c.current)
	}
}

func newTransport(rule outgoing.Rule) *http.Transport {
	// Tor uses a new circuit for new credentials (IsolateSOCKSAuth, on by default). It would
	// otherwise keep the circuit to the old place of an onion service.
	t := outgoing.Dialer{Rule: rule, Login: url.UserPassword("holdmail", rand.Text())}.ClientTransport()
	// After a sleep, the computer has a dead connection. Without pings, HTTP/2 would use
	// it for another quarter of an hour.
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: 15 * time.Second, PingTimeout: 10 * time.Second}
	return t
}

var errBroken = errors.New("the connection to the relay broke during a poll")

// withoutRepeats returns a context for one request, which ends with errBroken if net/http begins to send the request
// again. It does so with a GET whose connection breaks. The deliveries in the lost response of a poll would then stay
// leased, and later ones would overtake them. After an error, pull registers its hooks, which ends the leases.
func withoutRepeats(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	var sent atomic.Bool
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteHeaders: func() { sent.Store(true) },
		GetConn: func(string) {
			if sent.Load() {
				cancel(errBroken)
			}
		},
	}), cancel
}
