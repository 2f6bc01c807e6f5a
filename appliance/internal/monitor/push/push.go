// Package push gives the HTTP client for the calls that a relay or a home computer makes on its own behalf: alerts,
// heartbeats and notifications.
//
// It does not know what the calls say.
package push

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

const (
	timeout    = 10 * time.Second
	torTimeout = time.Minute // Tor must first build a circuit
	maxHeader  = 16 << 10    // of an answer, in bytes
)

var errLocal = errors.New("a client may not name a host in the relay's local network")

// Rule chooses the way of each call.
type Rule struct {
	outgoing.Rule
	// Proxy, if not nil, chooses the proxy for a URL outside the local network, like that of an http.Transport. For a call
	// through TorProxy, it supplies only the login.
	Proxy func(*http.Request) (*url.URL, error)
}

// TakesTor reports whether a URL is called through Tor, or not at all. The answer is for a URL that the operator has
// chosen, and changes with the hosts file.
func (r Rule) TakesTor(address string) bool {
	u, err := url.Parse(address)
	if err != nil || !r.NeedsTor(u.Hostname()) {
		return false
	}
	return !r.OnlyTor || outgoing.Dialer{Rule: r.Rule}.TakesTor(context.Background(), net.JoinHostPort(u.Hostname(), u.Port()))
}

// Forbids reports whether a URL is not called.
func (r Rule) Forbids(address string) bool {
	return !r.mayFindProxy() && r.TakesTor(address)
}

func (r Rule) mayFindProxy() bool { return r.TorProxy != "" || r.FindTor }

// WarnOfNoProxy logs that calls are not made. what names them, in the plural.
func WarnOfNoProxy(log *slog.Logger, what string) {
	log.Warn(what + " are not sent: they must go through Tor, and no Tor proxy is set")
}

// Client returns a client for URLs that the operator has chosen. It follows no redirect, and logs the first call that it
// does not make. what names the calls, in the plural.
func (r Rule) Client(what string, log *slog.Logger) *http.Client {
	return &http.Client{
		Transport:     &ways{rule: r, what: what, warn: sync.OnceFunc(func() { WarnOfNoProxy(log, what) })},
		Timeout:       torTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// ForClients returns a client for URLs that clients have chosen. That is direct, unless calls must go through Tor.
func (r Rule) ForClients(direct *http.Client, what string, log *slog.Logger) *http.Client {
	if !r.OnlyTor {
		return direct
	}
	c := r.Client(what, log)
	c.Transport.(*ways).onlyFar = true
	return c
}

// ways is the transport of a Rule.
type ways struct {
	rule    Rule
	what    string
	onlyFar bool // the local network may not be called
	warn    func()
}

// RoundTrip implements http.RoundTripper.
func (w *ways) RoundTrip(r *http.Request) (*http.Response, error) {
	host := r.URL.Hostname()
	d := outgoing.Dialer{Rule: w.rule.Rule, Timeout: timeout}
	// A client may have chosen a name in the hosts file, so only the operator's URLs follow that file.
	byTor := d.NeedsTor(host) && (w.onlyFar || w.rule.TakesTor(r.URL.String()))
	switch {
	case byTor && !w.rule.mayFindProxy():
		w.warn()
		return nil, outgoing.ErrNoProxy
	case byTor:
		d.Always = true
		d.Proxy = w.rule.Proxy
		d.Login = w.rule.socksLogin(r, w.what)
		return oneCall(d).RoundTrip(r)
	case w.onlyFar:
		return nil, errLocal
	case lan.IsNear(host):
		d.Neighbours = strings.HasSuffix(strings.ToLower(host), ".local")
	default:
		d.Proxy = w.rule.Proxy
	}
	return withoutTor(oneCall(d), r)
}

// oneCall returns a transport that keeps no connection.
func oneCall(d outgoing.Dialer) *http.Transport {
	t := d.Transport()
	t.DisableKeepAlives = true
	t.ForceAttemptHTTP2 = true
	t.MaxResponseHeaderBytes = maxHeader
	return t
}

// withoutTor makes a call that needs less time than the client allows.
func withoutTor(t *http.Transport, r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	context.AfterFunc(ctx, cancel) // not on return, because the body is read later
	return t.RoundTrip(r.WithContext(ctx))
}

// socksLogin returns the login that r.Proxy has for r.TorProxy. Without one, the calls get a login of their own, so that
// they share no circuit with other calls.
func (r Rule) socksLogin(request *http.Request, what string) *url.Userinfo {
	if r.Proxy != nil {
		proxy, _ := r.Proxy(request) // nil after an error
		if proxy != nil && proxy.User != nil && net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), "1080")) == r.TorProxy {
			return proxy.User
		}
	}
	return url.UserPassword("holdmail", what)
}
