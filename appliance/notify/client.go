package notify

import (
	"net/http"

	"github.com/holdmail/holdmail/appliance/outgoing"
)

// maxHeader is the size limit of an answer's header, in bytes.
const maxHeader = 16 << 10

// LocalClient returns a client for URLs that the owner of the relay has chosen. It may reach any
// address.
func LocalClient() *http.Client {
	t := outgoing.Dialer{}.Transport()
	t.DisableKeepAlives = true
	t.ForceAttemptHTTP2 = true
	t.MaxResponseHeaderBytes = maxHeader
	return WithoutRedirects(&http.Client{Transport: t})
}

// WithoutRedirects makes a client return redirects as they are.
func WithoutRedirects(c *http.Client) *http.Client {
	c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c
}
