package notify

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
)

const (
	timeout = 10 * time.Second
	pushTTL = "86400" // seconds for which a push server keeps a call for a phone that is off
)

var (
	errNoURL     = errors.New("not a URL")
	errLookup    = errors.New("looking up the host")
	errOtherName = errors.New("the certificate is for another name")
	// errHeld means that no request was made, because the host is at its limit.
	errHeld = errors.New("the service is at its limit")
	// Healthchecks answers these with 200.
	errUnknownCheck = errors.New("the service does not know this check")
	errIgnored      = errors.New("the service has ignored the call, because it gets too many")
)

// message is what is posted.
type message struct {
	text   string
	title  string // may be ""; ASCII, because it goes into a header
	urgent bool
}

// statusError is the status of an answer that is no success.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("the URL answered %d", int(e)) }

// IsLimited reports whether a call has failed because the service limits the number of calls.
func IsLimited(err error) bool { return errors.Is(err, statusError(http.StatusTooManyRequests)) }

// post posts a text to a URL. It reads at most 1 KiB of the answer. After an error, wait is above zero if the host
// takes no call for so long.
func (n *Notifier) post(ctx context.Context, address string, m message) (wait time.Duration, err error) {
	r, err := newRequest(ctx, address, m)
	if err != nil {
		return 0, errNoURL
	}
	wait, err = n.do(r, address)
	if n.options.Called != nil && !errors.Is(err, errHeld) && ctx.Err() == nil {
		n.options.Called(address, asReason(err))
	}
	return wait, err
}

// do makes a request to the URL address, and returns what post returns.
func (n *Notifier) do(r *http.Request, address string) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), max(timeout, n.options.Client.Timeout))
	defer cancel()
	r.Header.Set("User-Agent", "holdmail")
	if wait := n.hosts.take(r.URL); wait > 0 {
		return wait, errHeld
	}
	if n.options.Allow != nil {
		if err := n.options.Allow(address); err != nil {
			return 0, err
		}
	}
	res, err := n.options.Client.Do(r.WithContext(ctx))
	if err != nil {
		return 0, withoutNames(err)
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(res.Body, 1<<10)) // the status stands if the body breaks off
	switch after := retryafter.Of(res.Header); {
	case res.StatusCode/100 == 2:
		n.hosts.accepted(r.URL)
		return 0, refusalIn(body)
	case res.StatusCode == http.StatusTooManyRequests, res.StatusCode == http.StatusServiceUnavailable && after > 0:
		wait = n.hosts.refused(r.URL, after)
	}
	return wait, statusError(res.StatusCode)
}

// refusalIn returns an error if the body of a 2xx says that the call has had no effect.
func refusalIn(body []byte) error {
	switch strings.TrimSpace(string(body)) {
	case "OK (not found)":
		return errUnknownCheck
	case "OK (rate limited)":
		return errIgnored
	}
	return nil
}

// newRequest returns the request for a message. Gotify needs it in fields; ntfy and the others show the body as it is.
func newRequest(ctx context.Context, address string, m message) (*http.Request, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	query := u.Query()
	isGotify := path.Base(u.Path) == "message" && query.Has("token")
	format, body := "text/plain; charset=utf-8", m.text
	if isGotify {
		format, body = "application/json", m.forGotify(query)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", format)
	r.Header.Set("TTL", pushTTL) // RFC 8030 requires it
	// ntfy prefers a header to the query, in which the operator may have made another choice.
	if m.title != "" && !isGotify && !slices.ContainsFunc([]string{"x-title", "title", "t"}, query.Has) {
		r.Header.Set("X-Title", m.title)
	}
	if m.urgent && !isGotify && !slices.ContainsFunc([]string{"x-priority", "priority", "prio", "p"}, query.Has) {
		r.Header.Set("X-Priority", "4") // high; the default is 3
	}
	return r, nil
}

// forGotify always names a priority, because Gotify's app does not announce a message with the default, which is 0.
func (m message) forGotify(query url.Values) string {
	fields := struct {
		Message  string `json:"message"`
		Title    string `json:"title,omitempty"`
		Priority int    `json:"priority"`
	}{Message: m.text, Title: m.title, Priority: 5} // with a sound
	if m.urgent {
		fields.Priority = 8 // the lowest that Gotify's app shows as important
	}
	if chosen, err := strconv.Atoi(query.Get("priority")); err == nil { // Gotify itself ignores the query of a call with JSON
		fields.Priority = chosen
	}
	body, _ := json.Marshal(fields) // cannot fail
	return string(body)
}

// withoutNames removes the URL and the name of the host from an error of http.Client, because
// they must not be logged.
func withoutNames(err error) error {
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Errorf("%w: %s", errLookup, e.Err)
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return errOtherName
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
