package notify

import (
	"net/http"
)

// WithoutRedirects makes a client return redirects as they are.
func WithoutRedirects(c *http.Client) *http.Client {
	c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c
}
