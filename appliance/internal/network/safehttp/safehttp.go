// Package safehttp makes all requests to addresses that untrusted clients name: a host in
// a DID, the endpoint of a delivery. It protects the private network around this
// machine from such requests, and other machines from port scans.
//
// It does not know what the requests mean.
package safehttp

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// ErrForbidden means that the rules do not allow an address, a port, a scheme or a
// redirect. It is wrapped with the reason.
var ErrForbidden = errors.New("request not allowed")

const (
	maxRedirects   = 3
	maxConnections = 2 // to one host
	maxHeader      = 32 << 10
)

// Rules say which addresses a Client may connect to.
type Rules struct {
	Ports   []uint16    // allowed TCP ports
	Private bool        // allow addresses that are not on the public Internet
	TLS     *tls.Config // trusted authorities; nil means the system's authorities

	// Elsewhere forbids addresses in the network of this machine, even public ones. OwnHost
	// is the name or address under which the Internet reaches this machine, or "".
	Elsewhere bool
	OwnHost   string

	// Way says which hosts are called through Tor. Only the exit then sees their addresses, and refuses private ones.
	Way outgoing.Rule
}

// Client returns an HTTP client that follows r. It makes https requests only, and
// ignores the proxies of the environment. It checks each address after the DNS lookup,
// just before it connects. It follows up to three redirects, on the same host and port.
// It keeps no cookies and no idle connections, and does not decompress. timeout limits
// each request, the body included.
func (r Rules) Client(timeout time.Duration) *http.Client {
	config := r.TLS.Clone()
	if config == nil {
		config = &tls.Config{}
	}
	config.MinVersion = tls.VersionTLS12
	t := outgoing.Dialer{Rule: r.Way, Login: url.UserPassword("holdmail", rand.Text()), Timeout: timeout, Allow: r.allowNow}.Transport()
	t.TLSClientConfig = config
	t.TLSHandshakeTimeout = timeout
	t.DisableKeepAlives = true
	t.MaxConnsPerHost = maxConnections
	t.MaxResponseHeaderBytes = maxHeader
	return &http.Client{Timeout: timeout, CheckRedirect: checkRedirect, Transport: checked{r, t}}
}

// allowNow is like Allow, and also asks where this machine is.
func (r Rules) allowNow(ctx context.Context, at netip.AddrPort) error {
	if a := at.Addr(); r.Elsewhere && (!elsewhere(a) || slices.Contains(addressesOf(ctx, r.OwnHost), a.Unmap())) {
		return fmt.Errorf("%w: its address", ErrForbidden)
	}
	return r.Allow(at)
}

// Allow returns nil if a Client may connect to at, else ErrForbidden, wrapped. The
// error does not contain the address.
func (r Rules) Allow(at netip.AddrPort) error {
	switch {
	case !slices.Contains(r.Ports, at.Port()):
		return fmt.Errorf("%w: its port", ErrForbidden)
	case !r.Private && !ipaddr.Public(at.Addr()):
		return fmt.Errorf("%w: its address", ErrForbidden)
	}
	return nil
}

// checked rejects what a URL shows to be forbidden, also after a redirect.
type checked struct {
	rules Rules
	next  http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (c checked) RoundTrip(r *http.Request) (*http.Response, error) {
	port, _ := portOf(r.URL) // 0 is never allowed
	switch {
	case r.URL.Scheme != "https":
		return nil, fmt.Errorf("%w: its scheme", ErrForbidden)
	case !slices.Contains(c.rules.Ports, port):
		return nil, fmt.Errorf("%w: its port", ErrForbidden)
	case c.rules.Way.OnlyTor && !c.rules.Private && lan.IsNear(r.URL.Hostname()): // not even its lookup is made
		return nil, fmt.Errorf("%w: its address", ErrForbidden)
	}
	return c.next.RoundTrip(r)
}

func checkRedirect(r *http.Request, via []*http.Request) error {
	if r.URL.Host != via[0].URL.Host {
		return fmt.Errorf("%w: a redirect to another host", ErrForbidden)
	}
	if len(via) > maxRedirects {
		return errors.New("too many redirects")
	}
	return nil
}
