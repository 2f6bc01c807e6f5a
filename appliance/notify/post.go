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
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/retryafter"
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
)

// statusError is the status of an answer that is no success.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("the URL answered %d", int(e)) }

// post posts a text to a URL. It reads at most 1 KiB of the answer. After an error, wait is above zero if the host
// takes no call for so long.
func (n *Notifier) post(ctx context.Context, address, text string) (wait time.Duration, err error) {
	r, err := newRequest(ctx, address, text)
	if err != nil {
		return 0, errNoURL
	}
	return n.do(r, address)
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
	_, _ = io.CopyN(io.Discard, res.Body, 1<<10) // lets most servers finish their answer
	switch after := retryafter.Of(res.Header); {
	case res.StatusCode/100 == 2:
		n.hosts.accepted(r.URL)
		return 0, nil
	case res.StatusCode == http.StatusTooManyRequests, res.StatusCode == http.StatusServiceUnavailable && after > 0:
		wait = n.hosts.refused(r.URL, after)
	}
	return wait, statusError(res.StatusCode)
}

// newRequest returns the request for a text. Gotify needs it in a field; ntfy and the others show the body as it is.
func newRequest(ctx context.Context, address, text string) (*http.Request, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	format := "text/plain; charset=utf-8"
	if path.Base(u.Path) == "message" && u.Query().Has("token") {
		body, _ := json.Marshal(map[string]string{"message": text}) // cannot fail
		format, text = "application/json", string(body)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", format)
	r.Header.Set("TTL", pushTTL) // RFC 8030 requires it
	return r, nil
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
