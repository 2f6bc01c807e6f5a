package pull

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client/idle"
	"github.com/holdmail/holdmail/appliance/terminal"
)

const (
	maxShortAnswer = 64 << 10 // bytes; for all answers without deliveries
)

// call is one call to a relay.
type call struct {
	method, path string
	body         any           // sent as JSON, unless it is nil
	wait         time.Duration // for which the relay may hold the answer back
	slow         bool          // a large answer over a slow line takes minutes: the timeout is for the speed, not for the whole
	read         func(io.Reader) error
}

// decode returns a function that reads a short JSON answer into value.
func decode(value any) func(io.Reader) error {
	return func(body io.Reader) error {
		b, err := io.ReadAll(io.LimitReader(body, maxShortAnswer))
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
		timer.Reset() // the relay waits no longer
		body = timer.Reader(body)
	}
	if c.read != nil {
		if err := c.read(body); err != nil {
			return fmt.Errorf("the answer does not come from a relay, or was cut off: %w", err)
		}
	}
	// The connection is used again only if the answer was read to its end.
	_, err = io.CopyN(io.Discard, res.Body, maxShortAnswer)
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
		enc.SetEscapeHTML(false) // it would make an answer of HTML up to six times as long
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

// statusError returns the error for an answer that is not a success.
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
	text, _ := io.ReadAll(io.LimitReader(res.Body, maxShortAnswer))
	err := fmt.Errorf("the relay answered %d: %+.300q", res.StatusCode, strings.TrimSpace(string(text)))
	if res.StatusCode == http.StatusServiceUnavailable {
		return unavailable{err}
	}
	return refused{err, res, text}
}

// refused is the error for an answer that may come from a proxy.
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

// unavailable is the error of a relay that is down for now, or out of space.
type unavailable struct{ error }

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

// setClock keeps the date of an answer (RFC 9110 §6.6.1).
func (r *Relay) setClock(res *http.Response) {
	var now int64
	if at, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		now = at.Unix()
	}
	r.clock.Store(now)
}

// time returns the date of the relay's last answer. It is in 1970 if the answer was undated.
func (r *Relay) time() time.Time { return time.Unix(r.clock.Load(), 0) }
