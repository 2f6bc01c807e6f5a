// Package push has the one rule for the calls that a relay or a home computer makes on its own behalf: alerts,
// heartbeats and notifications. It decides whether a call goes through Tor, through a proxy, directly, or not at all.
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
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/lan"
	"github.com/holdmail/holdmail/appliance/ipaddr"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	timeout    = 10 * time.Second
	torTimeout = time.Minute // Tor must first build a circuit
	maxHeader  = 16 << 10    // of an answer, in bytes
)

// ErrNoProxy means that a call was not made.
var ErrNoProxy = errors.New("the call must go through Tor, and no Tor proxy is set")

var (
	errPublic = errors.New("a local name has a public address")
	errLocal  = errors.New("a client may not name a host in the own network")
)

// Rule chooses the way of each call.
type Rule struct {
	TorProxy string // host and port of Tor's SOCKS5 proxy; may be ""
	OnlyTor  bool   // no host outside the own network may learn this machine's address
	// Proxy, if not nil, chooses the proxy for a URL outside the own network, like that of an http.Transport. For a call
	// through TorProxy, it supplies only the login.
	Proxy func(*http.Request) (*url.URL, error)
}

// NeedsTor reports whether a URL is called through Tor, or not at all.
func (r Rule) NeedsTor(address string) bool {
	return status.KindOf(address) == status.Onion || r.OnlyTor && !status.KindOf(address).IsNear()
}

// Forbids reports whether a URL is not called.
func (r Rule) Forbids(address string) bool { return r.NeedsTor(address) && r.TorProxy == "" }

// WarnOfNoProxy logs that calls are not made. what names them, in the plural.
func WarnOfNoProxy(log *slog.Logger, what string) {
	log.Warn(what + " are not sent: they must go through Tor, and no Tor proxy is set")
}

// Client returns a client for URLs that the operator has chosen. It follows no redirect, and logs the first call that it
// does not make. what names the calls, in the plural.
func (r Rule) Client(what string, log *slog.Logger) *http.Client {
	w := &ways{rule: r, warn: sync.OnceFunc(func() { WarnOfNoProxy(log, what) })}
	w.tor = &http.Transport{Proxy: func(request *http.Request) (*url.URL, error) {
		return &url.URL{Scheme: "socks5h", Host: r.TorProxy, User: r.socksLogin(request, what)}, nil // Tor looks up the name
	}}
	w.near = &http.Transport{DialContext: r.dialNear(&lan.Dialer{Timeout: timeout})}
	w.far = &http.Transport{Proxy: r.Proxy}
	for _, t := range []*http.Transport{w.tor, w.near, w.far} {
		t.DisableKeepAlives = true
		t.DisableCompression = true
		t.MaxResponseHeaderBytes = maxHeader
	}
	return &http.Client{
		Transport:     w,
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
	c.Transport.(*ways).near = nil
	return c
}

// ways is the transport of a Rule.
type ways struct {
	rule     Rule
	tor, far *http.Transport
	near     *http.Transport // nil if the own network may not be called
	warn     func()
}

// RoundTrip implements http.RoundTripper.
func (w *ways) RoundTrip(r *http.Request) (*http.Response, error) {
	switch address := r.URL.String(); {
	case w.rule.Forbids(address):
		w.warn()
		return nil, ErrNoProxy
	case w.rule.NeedsTor(address):
		return w.tor.RoundTrip(r)
	case !status.KindOf(address).IsNear():
		return withoutTor(w.far, r)
	case w.near == nil:
		return nil, errLocal
	}
	return withoutTor(w.near, r)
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

// dialNear returns how to connect to a host in the own network.
func (r Rule) dialNear(multicast *lan.Dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	var plain net.Dialer
	if r.OnlyTor {
		plain.Control = refusePublic
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if host, _, _ := net.SplitHostPort(address); strings.HasSuffix(strings.ToLower(host), ".local") {
			return multicast.DialContext(ctx, network, address)
		}
		return plain.DialContext(ctx, network, address)
	}
}

// refusePublic keeps a name that only looks local from revealing the address of this machine.
func refusePublic(_, address string, _ syscall.RawConn) error {
	if at, err := netip.ParseAddrPort(address); err != nil || ipaddr.Public(at.Addr()) {
		return errPublic
	}
	return nil
}
